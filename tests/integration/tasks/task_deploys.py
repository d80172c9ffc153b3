"""Reloads and stops real nodes and SDK workers while tasks run.

    task_deploys.py BUILD reloads|workers|crashes|stops [TEST ...]
"""
import contextlib
import functools
import itertools
import json
import os
import shlex
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from children import Child, wait
from node_launcher import Node
from ports import free_address
from tables_fixture import DEADLINE_S, Tables, read, tables, write

HERE, BUILD = Path(__file__).resolve().parent, Path(sys.argv[1]).resolve()
PYTHON = shlex.join([sys.executable, "-m", "troupe", "app.py"])
JAVASCRIPT = shlex.join(["node", f"{BUILD}/share/troupe/typescript/dist/worker/main.js", "app.mjs"])
NO_TASKS, BROKEN_TASKS = 0, -1
WAITING = "waiting for running tasks before stopping"
PATIENT = ("--timeout", f"{DEADLINE_S}s")


def start(t: Tables, name: str, *options: str, worker: str | None = PYTHON, kinds: str | None = None) -> None:
    t.node(name, "--partitions", "256", "--stop-linger", "0s", "--worker-timeout", "60s", "--worker-wait", "60s",
           *(["--worker", worker] if worker else []), *options, kinds=kinds)


def release(number: int) -> None:
    os.replace(write("next", str(number)), "release")  # atomic, because a worker may be starting
    for language, comment in (("py", "#"), ("mjs", "//")):
        os.replace(write("next", f"{read(HERE / f'gated_app.{language}')}{comment} {number}\n"), f"app.{language}")


def reload(t: Tables, number: int, code: int = 0) -> str:
    release(number)
    return t.troupe("reload", *PATIENT, codes=(code,))


def pid_of(name: str, attempt: int = 1) -> int:
    return int(wait(f"attempt {attempt} of {name}", lambda: read(f"{name}.{attempt}")))


def begin(t: Tables, name: str) -> int:
    """Start a task, and return the pid of its process."""
    t.troupe("call", f"job/{name}", "begin", json.dumps({"name": name}), *PATIENT)
    return pid_of(name)


def results(t: Tables, name: str) -> Any:
    return json.loads(t.troupe("call", f"job/{name}", "results", *PATIENT))


def finish(t: Tables, name: str, code: int = 1, attempt: int = 1) -> None:
    """Let a task end, and check which release and which attempt produced its only outcome."""
    write(f"{name}.end", "")
    outcomes = wait(f"the outcome of {name}", lambda: results(t, name))
    assert outcomes == [[attempt, [code, "saved" if attempt > 1 else None], ["first", "last"]]], (name, outcomes)


def wait_exit(pid: int) -> None:
    wait(f"process {pid} exits", lambda: not os.path.exists(f"/proc/{pid}"))


def begin_stop(t: Tables, name: str, how: int = signal.SIGTERM) -> None:
    """Signal the node's whole process group."""
    before = read(f"{name}.log").count(WAITING)
    t.nodes[name].release()
    os.killpg(t.nodes[name].pid, how)
    wait("the node waits for tasks", lambda: read(f"{name}.log").count(WAITING) > before)


def wait_stopped(t: Tables, name: str) -> None:
    assert t.nodes[name].wait(DEADLINE_S) == 0
    del t.nodes[name]


@contextlib.contextmanager
def running(command: list[str], **variables: str) -> Iterator[Child]:
    with open("other.log", "wb") as log:
        child = Child(command, "other.log", env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                      start_new_session=True)
    try:
        yield child
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()


def reload_twice(t: Tables) -> list[int]:
    """Leave the tasks r1, r2 and r3 running on those releases, and return their pids."""
    pids = [begin(t, "r1")]
    for number in (2, 3):
        assert "cannot reload" not in reload(t, number)
        pids.append(begin(t, f"r{number}"))
    return pids


def reloads_add_keep_and_remove_tasks(t: Tables) -> None:
    release(NO_TASKS)
    start(t, "n1")
    reload(t, 1)
    pids = reload_twice(t)
    write("release", "not a number")
    t.troupe("reload", *PATIENT, codes=(1,))
    assert begin(t, "kept") == pids[-1]
    finish(t, "kept", 3)
    assert "this release cannot run tasks" in reload(t, BROKEN_TASKS, code=1)
    reload(t, NO_TASKS)
    for number, pid in enumerate(pids, 1):
        finish(t, f"r{number}", number)
        wait_exit(pid)


def a_fifth_old_generation_ends_the_oldest(t: Tables) -> None:
    start(t, "n1", worker=JAVASCRIPT)
    for number in range(1, 6):
        begin(t, f"r{number}")
        reload(t, number + 1)
    wait_exit(pid_of("r1"))
    finish(t, "r1", 6, attempt=2)
    for number in range(2, 6):
        finish(t, f"r{number}", number)


def a_dead_task_process_is_replaced(t: Tables) -> None:
    start(t, "n1")
    os.kill(begin(t, "a"), signal.SIGKILL)
    pid_of("a", 2)
    finish(t, "a", attempt=2)
    assert "a worker has ended" not in read("n1.log")


def check_deadly_task(t: Tables) -> None:
    """The tasks "a" and "deadly" have lost their first attempt together."""
    assert wait("the failure", lambda: results(t, "deadly")) == [[3, None, ["first"]]]
    spare = pid_of("a", 2)
    assert begin(t, "b") != spare
    finish(t, "a", attempt=2)
    wait_exit(spare)
    finish(t, "b")


def a_deadly_task_is_retried_apart(t: Tables) -> None:
    start(t, "n1")
    assert begin(t, "a") == begin(t, "deadly")
    check_deadly_task(t)


def external_workers_start_their_own_spares(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for command in (PYTHON, JAVASCRIPT):
        with running(["sh", "-c", f"while :; do {command} --reconnect; done"], TROUPE_WORKER_SOCKET=socket):
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            assert begin(t, "a") == begin(t, "deadly")
            check_deadly_task(t)
            for name in ("a", "b", "deadly"):
                t.troupe("purge", f"job/{name}", "--yes", *PATIENT)
                for file in Path().glob(f"{name}.*"):
                    file.unlink()
            assert t.stop("n1") == 0


def an_uncaught_error_replaces_the_process_and_fails_no_task(t: Tables) -> None:
    start(t, "n1", worker=JAVASCRIPT)
    old = begin(t, "a")
    begin(t, "uncaught")
    wait("the successor", lambda: "a new task worker takes over" in read("n1.log"))
    finish(t, "a")
    finish(t, "uncaught")
    wait_exit(old)
    assert begin(t, "b") != old
    finish(t, "b")


def each_copy_has_a_task_process(t: Tables) -> None:
    start(t, "n1", "--worker-copies", "2")
    begin(t, "old")
    reload(t, 2)
    assert begin(t, "a") != begin(t, "b")
    for name, number in (("old", 1), ("a", 2), ("b", 2)):
        finish(t, name, number)


def a_c_kind_uses_a_task_worker(t: Tables) -> None:
    start(t, "n1", "--task-worker", PYTHON, worker=None, kinds="libstarter.so")
    assert "this release cannot run tasks" in reload(t, BROKEN_TASKS, code=1)
    t.troupe("call", "starter/a", "begin", *PATIENT)
    old = pid_of("unnamed")
    reload(t, 2)
    t.troupe("call", "starter/b", "begin", *PATIENT)
    write("unnamed.end", "")
    wait("both results", lambda: "result [1,null]" in read("n1.log") and "result [2,null]" in read("n1.log"))
    wait_exit(old)


def a_c_kind_uses_an_external_worker(t: Tables) -> None:
    start(t, "n1", "--worker-listen", f"{t.work}/socket", worker=None, kinds="libstarter.so")
    write("unnamed.end", "")
    with running(shlex.split(PYTHON), TROUPE_WORKER_SOCKET=f"{t.work}/socket", TROUPE_WORKER_ROLE="tasks"):
        t.troupe("call", "starter/a", "begin", *PATIENT)
        wait("the first result", lambda: "result [1,null]" in read("n1.log"))
        reload(t, 2)
        t.troupe("call", "starter/b", "begin", *PATIENT)
        wait("the second result", lambda: "result [2,null]" in read("n1.log"))


def a_program_in_the_wrong_role_is_refused(t: Tables) -> None:
    for option, role, text in (("--worker", "tasks", "start it with task-worker"), ("--task-worker", "kinds", "expected tasks")):
        with Node(f"{t.build}/bin/troupe-node", "--store", "memory:", option, f"TROUPE_WORKER_ROLE={role} {PYTHON}",
                  name=role, own_group=True) as node:
            assert node.wait(DEADLINE_S) == 6 and text in node.read_log()


def external_worker(t: Tables, command: str) -> None:
    socket = f"{t.work}/socket"
    with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket) as worker:
        start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
        reload_twice(t)
        worker.release()
        os.killpg(worker.pid, signal.SIGTERM)
        finish(t, "r1", 1)  # the worker serves its kinds until its last attempt ends
        finish(t, "r2", 2)
        write("r3.end", "")
        assert worker.wait(DEADLINE_S) == 0
    with running(shlex.split(command), TROUPE_WORKER_SOCKET=socket):
        finish(t, "r3", 3)


def external_python(t: Tables) -> None:
    external_worker(t, PYTHON)


def external_javascript(t: Tables) -> None:
    external_worker(t, JAVASCRIPT)


def has_ended(pid: int) -> bool:
    """Tell whether a process is gone or a zombie. Nothing may reap an orphan here."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


def external_tasks_run_apart(t: Tables, command: str) -> None:
    socket, probes = f"{t.work}/socket", free_address()
    options = ("--worker-listen", socket, "--worker-kinds", "job", "--probe-listen", probes, "--worker-timeout", "3s")

    def is_live() -> bool:
        with urllib.request.urlopen(f"http://{probes}/livez?workers", timeout=DEADLINE_S):
            return True

    with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket) as worker:
        start(t, "n1", *options, worker=None)
        first = begin(t, "a")
        assert first != worker.pid
        finish(t, "a")
        assert t.stop("n1") == 0
        start(t, "n1", *options, worker=None)
        assert begin(t, "blocking") == first, "the task process did not outlive its connection"
        wait("the blocked process is killed", lambda: results(t, "a") and is_live() and has_ended(first))
        spare = pid_of("blocking", 2)
        second = begin(t, "blocking-again")
        assert len({worker.pid, first, second, spare}) == 4
        worker.release()
        worker.kill()
        wait("no process is left", lambda: all(map(has_ended, (second, spare, pid_of("blocking-again-program")))))


def external_python_tasks_run_apart(t: Tables) -> None:
    external_tasks_run_apart(t, PYTHON)


def external_javascript_tasks_run_apart(t: Tables) -> None:
    external_tasks_run_apart(t, JAVASCRIPT)


def an_idle_task_process_leaves_no_programs(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for command in (PYTHON, JAVASCRIPT):
        with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket) as worker:
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            begin(t, "starting")
            program = pid_of("starting-program")
            finish(t, "starting")
            t.troupe("purge", "job/starting", "--yes", *PATIENT)
            assert t.stop("n1") == 0
            worker.release()
            worker.kill()
            wait("the task's program ends", functools.partial(has_ended, program))
        for file in Path().glob("starting*"):
            file.unlink()


def tasks_move_to_the_first_process(t: Tables, command: str, flaw: str, name: str) -> None:
    socket = f"{t.work}/socket"
    write("starts", "")
    with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket, FLAW=flaw) as worker:
        start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
        if flaw == "connected":
            wait("the kinds", lambda: results(t, name) == [])
            write("fail", "")
            wait("the warning", lambda: "WARNING" in read("other.log"))
            os.remove("fail")
        assert begin(t, name) == worker.pid
        finish(t, name)
        assert t.stop("n1") == 0
        start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
        assert begin(t, f"{name}-last") == worker.pid
        worker.release()
        worker.terminate()
        write(f"{name}-last.end", "")
        assert worker.wait(DEADLINE_S) == 0
        assert read("other.log").count('when the variable TROUPE_WORKER_ROLE is "tasks"') == 1
        assert len(read("starts").split()) == (1 if flaw in ("connected", "hanging") else 2)
        assert t.stop("n1") == 0


def files_that_load_only_once_share_a_process(t: Tables) -> None:
    for n, (command, flaw) in enumerate(itertools.product((PYTHON, JAVASCRIPT), ("loading", "loaded", "connected", "hanging"))):
        tasks_move_to_the_first_process(t, command, flaw, f"{flaw}{n}")


def the_time_for_loading_can_be_set(t: Tables) -> None:
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        tasks_move_to_the_first_process(t, f"{command} --task-load-timeout 5", "hanging", f"set{n}")
        assert "exceeded --task-load-timeout (5 s) while loading" in read("other.log")


def one_failed_start_does_not_share_a_process(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        write("starts", "")
        with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket, FLAW="once") as worker:
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            assert begin(t, f"once{n}") != worker.pid
            finish(t, f"once{n}")
            assert len(read("starts").split()) == 2 and "WARNING" not in read("other.log")
            assert t.stop("n1") == 0


def check_undeployed_code_waits(t: Tables, log: str, n: int = 0) -> None:
    first = begin(t, f"a{n}")
    release(2)
    os.kill(first, signal.SIGKILL)
    wait("two refusals", lambda: read(log).count("from the deployed code") >= 2)
    t.troupe("call", f"job/b{n}", "begin", json.dumps({"name": f"b{n}"}), *PATIENT)
    assert not read(f"a{n}.2")
    reload(t, 3)
    finish(t, f"b{n}", 3)
    pid_of(f"a{n}", 2)
    finish(t, f"a{n}", 3, attempt=2)


def the_node_refuses_undeployed_task_processes(t: Tables) -> None:
    start(t, "n1")
    check_undeployed_code_waits(t, "n1.log")
    before = read("n1.log").count("from the deployed code")
    shared = begin(t, "c")
    assert begin(t, "d") == shared
    write("edit", "")  # the replacement still loads the deployed code, but the spares do not
    os.kill(shared, signal.SIGKILL)
    wait("a spare", lambda: read("c.2") or read("d.2") or read("n1.log").count("from the deployed code") > before)
    assert not read("c.2") and not read("d.2")
    reload(t, 4)
    for name in "cd":
        finish(t, name, 4, attempt=2)


def the_node_refuses_an_undeployed_worker(t: Tables) -> None:
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        release(1)
        start(t, "n1", worker=command)
        tasks = begin(t, f"a{n}")
        finish(t, f"a{n}")
        before = read("n1.log").count("from the deployed code")
        release(2)
        spawner = Path(f"/proc/{tasks}/stat").read_text().rpartition(")")[2].split()[1]
        for pid in Path(f"/proc/{spawner}/task/{spawner}/children").read_text().split():
            if int(pid) != tasks:
                os.kill(int(pid), signal.SIGKILL)
        wait("two refusals", lambda before=before: read("n1.log").count("from the deployed code") >= before + 2)
        reload(t, 3)
        begin(t, f"b{n}")
        finish(t, f"b{n}", 3)
        assert t.stop("n1") == 0


def an_import_of_the_first_start_is_no_change(t: Tables) -> None:
    release(1)
    write("once.py", "")
    first_start = "if os.environ.get('TROUPE_WORKER_ROLE') == 'tasks' and not os.path.exists('a.1'):\n    import once\n"
    write("app.py", f"{read('app.py')}import os\n{first_start}")
    start(t, "n1")
    os.kill(begin(t, "a"), signal.SIGKILL)
    pid_of("a", 2)
    finish(t, "a", 1, attempt=2)


def external_task_processes_refuse_undeployed_code(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        release(1)
        with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket):
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            check_undeployed_code_waits(t, "other.log", n)
            assert t.stop("n1") == 0


def files_that_change_during_the_start_share_a_process(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=socket, EDIT="1") as worker:
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            assert begin(t, f"a{n}") == worker.pid and "differs from the deployed code" in read("other.log")
            finish(t, f"a{n}")
            assert t.stop("n1") == 0


def a_replacement_that_hangs_while_loading_is_killed(t: Tables) -> None:
    socket = f"{t.work}/socket"
    for n, command in enumerate((PYTHON, JAVASCRIPT)):
        with running([*shlex.split(command), "--reconnect", "--task-load-timeout", "5"], TROUPE_WORKER_SOCKET=socket):
            start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
            first = begin(t, f"a{n}")
            write("hang", "")
            os.kill(first, signal.SIGKILL)
            pid_of(f"a{n}", 2)
            assert "exceeded --task-load-timeout (5 s); starting another" in read("other.log")
            finish(t, f"a{n}", attempt=2)
            assert t.stop("n1") == 0


def a_reload_can_bring_files_that_load_only_once(t: Tables) -> None:
    socket = f"{t.work}/socket"
    with running([*shlex.split(PYTHON), "--reconnect"], TROUPE_WORKER_SOCKET=socket):
        start(t, "n1", "--worker-listen", socket, "--worker-kinds", "job", worker=None)
        begin(t, "a")
        for name, number in (("b", BROKEN_TASKS), ("c", 2)):
            assert "cannot reload" not in reload(t, number)
            begin(t, name)
        assert read("other.log").count("runs its tasks in the process of its methods") == 1
        for name, number in (("a", 1), ("b", BROKEN_TASKS), ("c", 2)):
            finish(t, name, number)


def the_pauses_grow_while_task_processes_die_young(t: Tables) -> None:
    for command in (PYTHON, JAVASCRIPT):
        write("starts", "")
        with running([*shlex.split(command), "--reconnect"], TROUPE_WORKER_SOCKET=f"{t.work}/socket", FLAW="killed"):
            wait("seven starts", lambda: read("starts").count("\n") >= 7)
        sixth, seventh = map(float, read("starts").split()[5:7])  # the second start follows at once
        assert seventh - sixth >= 1.6


def a_rolling_restart_restarts_no_task(t: Tables) -> None:
    start(t, "n1")
    for old, new in (("n1", "n2"), ("n2", "n1")):
        begin(t, f"on-{old}")
        start(t, new)
        if old == "n1":
            wait("the node is drained", lambda: subprocess.run(
                [f"{t.build}/bin/troupe", "drain", "n1", *PATIENT], env=t.environment(), capture_output=True, check=False).returncode == 0)
        begin_stop(t, old)
        del t.address[old]
        write(f"on-{old}.end", "")
        wait_stopped(t, old)
        finish(t, f"on-{old}")


def a_lone_node_serves_beyond_stop_timeout(t: Tables) -> None:
    web = free_address()
    start(t, "n1", "--stop-timeout", "200ms", "--drain-timeout", "0s", "--http-listen", web)
    begin(t, "a")
    begin(t, "b")
    begin_stop(t, "n1")
    time.sleep(6)  # the guardian allows stop-timeout and 5 s
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{web}/v1/watch?topic=job:a", timeout=DEADLINE_S) as events:
        assert any(line.startswith(b"id:") for line in events)
        finish(t, "a")
        assert any(b'"last"' in line for line in events)
    t.stop("n1", signal.SIGKILL)


def an_aborted_task_resumes_after_the_restart(t: Tables) -> None:
    start(t, "n1", "--task-grace", "200ms")
    begin(t, "a")
    assert t.stop("n1") == 0
    start(t, "n1", "--task-grace", "1h")
    pid_of("a", 2)
    begin_stop(t, "n1", signal.SIGINT)
    time.sleep(1)  # an earlier SIGINT counts as the same one
    t.nodes["n1"].send_signal(signal.SIGINT)
    wait_stopped(t, "n1")
    start(t, "n1", "--task-grace", "1h")
    finish(t, "a", attempt=3)


def dev_reloads_and_stops_without_waiting(t: Tables) -> None:
    t.address["dev"] = free_address()
    with running([f"{t.build}/bin/troupe", "dev", "app.py", "--set", f"listen={t.address['dev']}",
                  "--set", f"http-listen={free_address()}", "--set", "lease-ttl=60s", "--set", "worker-timeout=60s",
                  "--set", "worker-wait=60s"]) as dev:
        wait("the example call", lambda: "job/1" in read("other.log"))
        begin(t, "old")
        write("release", "2")
        with open("app.py", "a", encoding="utf-8") as file:
            file.write("# saved\n")
        wait("the reload", lambda: "the new code has taken over" in read("other.log"))
        assert begin(t, "new") != pid_of("old")
        finish(t, "old")
        dev.send_signal(signal.SIGINT)
        assert dev.wait(DEADLINE_S) == 0


TESTS = {
    "reloads": [reloads_add_keep_and_remove_tasks, a_fifth_old_generation_ends_the_oldest, each_copy_has_a_task_process],
    "workers": [a_dead_task_process_is_replaced, a_c_kind_uses_a_task_worker, a_c_kind_uses_an_external_worker,
                a_program_in_the_wrong_role_is_refused, external_python, external_javascript],
    "crashes": [a_deadly_task_is_retried_apart, external_workers_start_their_own_spares,
                an_uncaught_error_replaces_the_process_and_fails_no_task, external_python_tasks_run_apart,
                external_javascript_tasks_run_apart, an_idle_task_process_leaves_no_programs,
                files_that_load_only_once_share_a_process, a_reload_can_bring_files_that_load_only_once,
                the_time_for_loading_can_be_set, one_failed_start_does_not_share_a_process,
                the_pauses_grow_while_task_processes_die_young, external_task_processes_refuse_undeployed_code,
                the_node_refuses_undeployed_task_processes, the_node_refuses_an_undeployed_worker,
                an_import_of_the_first_start_is_no_change,
                files_that_change_during_the_start_share_a_process, a_replacement_that_hangs_while_loading_is_killed],
    "stops": [a_rolling_restart_restarts_no_task, a_lone_node_serves_beyond_stop_timeout,
              an_aborted_task_resumes_after_the_restart, dev_reloads_and_stops_without_waiting],
}


def main() -> None:
    os.environ.update(PYTHONPATH=str(HERE.parents[2] / "sdk/python/src"), PYTHONDONTWRITEBYTECODE="1")
    for test in TESTS[sys.argv[2]]:
        if test.__name__ in (sys.argv[3:] or [test.__name__]):
            print(test.__name__, flush=True)
            with tables(BUILD, "sqlite") as t:
                release(1)
                test(t)
                for name in list(t.nodes):
                    assert t.stop(name) == 0


main()
