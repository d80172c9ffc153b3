"""Increments of counters, sent by each system's own C client."""

import csv
import math
from abc import ABC, abstractmethod
from dataclasses import dataclass

from install import ROOT
from results import expect
from sandbox import HOST, Sandbox
from turns import Side

REDIS_SUM = """
local sum = 0
for _, key in ipairs(redis.call('KEYS', '*')) do sum = sum + redis.call('GET', key) end
return sum"""


@dataclass(frozen=True)
class RpcWorkload:
    title: str
    batch: int
    messages_in_flight: int
    warm_up_calls_per_key: float
    method: str = "incr"  # only for Troupe


RPC_WORKLOADS = [
    RpcWorkload("C counters, batched", 64, 32, warm_up_calls_per_key=8),
    RpcWorkload("C counters, concurrent", 1, 64, warm_up_calls_per_key=0.5),
]


class RpcSystem(ABC):
    """redis-benchmark takes a number of calls, so the last rate sizes the next turn."""

    def __init__(self, name: str, box: Sandbox, keys: int = 100_000) -> None:
        self.name, self.box = name, box
        self.keys, self.sent = box.options.size(keys, 1000), 0
        self.rates: dict[RpcWorkload, float] = {}

    @abstractmethod
    def increment(self, workload: RpcWorkload, calls: int) -> float:
        """Increment random counters, and return the calls per second."""

    @abstractmethod
    def read_sum(self) -> int: ...

    def send(self, workload: RpcWorkload, at_least: float) -> float:
        calls = workload.batch * math.ceil(at_least / workload.batch)
        self.rates[workload] = self.increment(workload, calls)
        self.sent += calls
        return self.rates[workload]

    def side(self, workload: RpcWorkload) -> Side:
        def measure(seconds: float) -> float:
            if workload not in self.rates:
                return self.send(workload, workload.warm_up_calls_per_key * self.keys)
            return self.send(workload, self.rates[workload] * seconds)

        return measure

    def check_sums(self) -> None:
        expect(f"{self.name}: the counters' sum", self.read_sum(), self.sent)


class TroupeRpc(RpcSystem):
    def __init__(self, box: Sandbox, address: str, keys: int = 100_000) -> None:
        super().__init__("Troupe", box, keys)
        lib = box.build / "lib"
        flags = [f"-I{ROOT}/include", f"-L{lib}", f"-Wl,-rpath,{lib}", "-ltroupe"]
        program = box.program("rpc_client", "-pthread", *flags)
        self.client = [program, address, self.keys]
        self.check_sums()  # activates every entity

    def increment(self, workload: RpcWorkload, calls: int) -> float:
        load = [calls, workload.batch, workload.messages_in_flight]
        return float(self.box.run(*self.client, workload.method, *load))

    def read_sum(self) -> int:
        return int(self.box.run(*self.client, "read", self.keys, 512, 8))


class Redis(RpcSystem):
    def __init__(self, box: Sandbox, port: int) -> None:
        super().__init__("Redis", box)
        self.port = port

    def client(self, program: str, *arguments: object) -> str:
        return self.box.run(program, "-h", HOST, "-p", self.port, *arguments)

    def increment(self, workload: RpcWorkload, calls: int) -> float:
        load = ["-n", calls, "-P", workload.batch, "-c", workload.messages_in_flight]
        command = ["-r", self.keys, "INCR", "key:__rand_int__"]
        output = self.client("redis-benchmark", "--csv", *load, *command)
        return float(next(csv.DictReader(output.splitlines()))["rps"])

    def read_sum(self) -> int:
        return int(self.client("redis-cli", "EVAL", REDIS_SUM, 0))
