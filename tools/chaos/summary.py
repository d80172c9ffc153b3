"""What a run prints: at its end a table of what was survived."""
import collections
import statistics


class Totals:
    def __init__(self):
        self.survived, self.skipped, self.skipped_scenes = [], [], []
        self.failures, self.verdicts, self.violations, self.calls, self.failed = [], [], [], 0, 0

    def add(self, play, clients):
        self.survived += play.survived
        self.skipped += play.skipped
        self.failures += play.failures
        if clients is not None:
            self.verdicts += clients.verdicts
            self.violations += clients.violations
            self.calls += clients.calls
            self.failed += clients.failed

    def is_well(self):
        return not self.failures and not self.violations


def healed_text(times):
    if not times:
        return "–"
    return "%.2f s" % times[0] if len(times) == 1 else "%.2f s, at most %.2f" % (statistics.median(times), max(times))


def table(survived):
    rows = collections.OrderedDict()
    for fault in survived:
        rows.setdefault(fault.name, []).append(fault)
    yield "%-40s %5s  %-24s %-9s %s" % ("fault", "times", "served again after", "promised", "calls failed")
    for name, ones in rows.items():
        alone = [f for f in ones if f.healed is not None]
        promise = ones[0].heals_s
        late = promise and alone and max(f.healed for f in alone) > promise
        yield "%-40s %5d  %-24s %-9s %s" % (
            name, len(ones), healed_text([f.healed for f in alone]), ("%.1f s" % promise if promise else "") + (" !" if late else ""),
            sum(f.failed for f in alone) if alone else "")


def verdicts(lines, violations):
    """One line for each load, over all clusters."""
    by_load = collections.OrderedDict()
    for line in lines:
        by_load.setdefault(line["load"], []).append(line)
    for load, ones in by_load.items():
        wrong = any(violation["load"] == load for violation in violations)
        yield "%-10s %8d checks: %s" % (load, sum(one["checked"] for one in ones), "VIOLATED" if wrong else "as promised")
