"""The events of a run, one JSON object a line; docs/internals/chaos.md describes them. report.py draws a page from it."""
import json
import threading
import time


class Record:
    def __init__(self, path):
        self.path, self.file = path, open(path, "w", encoding="utf-8", buffering=1)
        self.epoch_ns, self.lock, self.listeners = time.monotonic_ns(), threading.Lock(), []

    def now(self):
        return (time.monotonic_ns() - self.epoch_ns) / 1e9

    def say(self, what, t=None, **fields):
        self.note(dict({"t": round(self.now() if t is None else t, 4), "what": what}, **fields))

    def note(self, line):
        with self.lock:
            self.file.write(json.dumps(line, ensure_ascii=False) + "\n")
        for listener in self.listeners:
            listener(line)

    def close(self):
        self.file.close()
