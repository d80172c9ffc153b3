"""troupe-chaos: clusters that suffer, and clients that check what they were promised. docs/internals/chaos.md tells about it."""
import argparse
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import kills
import scenes
import summary
from cluster import ALL_LOADS, LOADS
from external import WrongHook
from play import Play
from record import Record

HERE = os.path.dirname(os.path.abspath(__file__))
REST_S = 300  # for the last look at everything
WRONG_USAGE = 2
NOTHING_TRIED = 77  # the exit code by which tests are skipped
WAVE_S = 10  # of a storm
KILLS_LONG = 200  # of each scene `kills` in a run with --hours
ALONE_S = 60  # of calls without any fault of ours


def usage_errors(options):
    """Whatever would come to light after hours only, or not at all."""
    report = os.path.dirname(os.path.abspath(options.report or "."))
    return [
        (bool(options.kinds) != bool(options.calls), "--kinds and --calls must be used together"),
        (options.hook and not options.cluster, "--hook requires --cluster"),
        (options.cluster is not None and not all(options.cluster.split(",")), "--cluster takes addresses: HOST:PORT,…"),
        (not 0 <= options.hours < float("inf"), "--hours must not be negative"),
        (options.kills is not None and options.kills < 1, "--kills must be at least 1"),
        (options.kills and (options.cluster or "kills" not in (options.scenes or "kills").split(",")),
         "--kills cannot be combined with --scenes or --cluster"),
        (options.report and (os.path.isdir(options.report) or not os.access(report, os.W_OK)),
         "--report: %s cannot be written" % options.report),
    ]


def parse(argv):
    parser = argparse.ArgumentParser(
        prog="troupe-chaos", description="Injects faults into real clusters and checks Troupe's guarantees.",
        epilog="Exit codes: 0 no violations, 1 a guarantee was violated, 2 usage error, 77 nothing can run here.")
    add = parser.add_argument
    add("--seed", type=int, default=None, help="seed for the choice and timing of faults (default: random)")
    add("--hours", type=float, default=0, help="how long to run (default: the short matrix, about three minutes)")
    add("--scenes", default="", help="comma-separated scenes to run: " + ", ".join(scenes.all_scenes()))
    add("--kills", type=int, default=None, metavar="N",
        help="run only the scene `kills`, until N processes and machines have been killed")
    add("--faults", default="", help="only faults whose name contains this text")
    add("--without", action="append", default=[], metavar="NAME", help="leave out the fault with this name; repeatable")
    add("--loads", default="", help="client workloads (default: " + ",".join(LOADS) + "; own with --calls; "
        "counters,acks in the scenes `kills` and `cuts`)")
    add("--cluster", default=None, metavar="HOST:PORT,…", help="use this existing cluster instead of starting one")
    add("--hook", default="", metavar="PROGRAM",
        help="program that injects faults into --cluster; without it, inject them manually")
    add("--kinds", default="", help="your own plugin, loaded by nodes and clients")
    add("--calls", default="", help="file of calls that clients send to --kinds (see docs/guides/testing.md)")
    add("--programs", default=None,
        help="directory of troupe-node and the other programs (default: that of troupe-chaos)")
    add("--keep", default=None, help="directory for logs and record.jsonl (default: kept only on failure)")
    add("--report", default=None, help="write an HTML report with a timeline to this file")
    options = parser.parse_args(argv)
    for wrong, why in usage_errors(options):
        if wrong:
            parser.error(why)
    known = ALL_LOADS + ["own"] * bool(options.calls)
    for load in options.loads.split(",") if options.loads else []:
        if load not in known:
            parser.error("unknown load '%s'; available: %s" % (load, ", ".join(known)))
    return options


def find_programs(given):
    """Folders of programs and of plug-ins, as they are built or installed."""
    for folder in [given] if given else [os.path.join(HERE, "../../build/release/bin"), os.path.join(HERE, "../../bin")]:
        for kinds in ("../lib", "../lib/troupe"):
            if os.path.exists(os.path.join(folder, kinds, "chaos.so")):
                return os.path.abspath(folder), os.path.abspath(os.path.join(folder, kinds))
    sys.exit("troupe-chaos: cannot find the required programs; build the target troupe-chaos, or set --programs "
             "to their directory")


def choose_scenes(options):
    if options.cluster:
        try:
            return [scenes.Elsewhere(options.cluster, options.hook)]
        except WrongHook as error:
            print("troupe-chaos: %s" % error, file=sys.stderr)
            sys.exit(WRONG_USAGE)
    known = scenes.all_scenes()
    if options.kills and not options.scenes:
        return [known["kills"]]
    names = options.scenes.split(",") if options.scenes else [s.name for s in known.values() if options.hours or not s.is_long]
    for name in names:
        if name not in known:
            print("troupe-chaos: unknown scene '%s'; available: %s" % (name, ", ".join(known)), file=sys.stderr)
            sys.exit(WRONG_USAGE)
    return [known[name] for name in names]


class Run:
    def __init__(self, options):
        self.options, self.scenes, self.programs = options, choose_scenes(options), find_programs(options.programs)
        self.seed = options.seed if options.seed is not None else random.SystemRandom().randrange(1, 1 << 31)
        self.folder = options.keep or tempfile.mkdtemp(prefix="troupe-chaos-")
        os.makedirs(self.folder, exist_ok=True)
        if os.listdir(self.folder):
            print("troupe-chaos: %s is not empty: pass a new directory to --keep" % self.folder, file=sys.stderr)
            sys.exit(WRONG_USAGE)
        os.chmod(self.folder, 0o755)  # the database has a user of its own
        self.record, self.totals = Record(os.path.join(self.folder, "record.jsonl")), summary.Totals()
        self.number, self.without_faults = 0, 0  # scenes; those that do not have the faults that were asked for

    def say(self, text=""):
        print(text, flush=True)

    def command(self, scene, seed):
        """What repeats it."""
        words = ["troupe-chaos", "--seed", str(seed)] + ([] if self.options.cluster else ["--scenes", scene.name])
        for name in ("cluster", "hook", "kinds", "calls", "loads", "faults"):
            if getattr(self.options, name):
                words += ["--" + name, "'%s'" % getattr(self.options, name)]
        words += ["--without '%s'" % name for name in self.options.without]
        if scene.kills:
            words += ["--kills", str(self.kills(scene))]
        elif self.options.hours and not self.options.cluster:
            words += ["--hours", "0.01"]  # once, but with the storms of a long run
        return " ".join(words)

    def kills(self, scene):
        return self.options.kills or (KILLS_LONG if self.options.hours else scene.kills)

    def suffer(self, play, faults, scene, loads):
        """One by one, then all at once. Where there is nothing to be done, others do it, or nobody."""
        play.served(play.mark())
        if scene.kills:
            kills.kill_many(play, faults, self.kills(scene), "acks" in loads)
            return
        until = time.monotonic() + self.options.hours * 3600
        while not play.is_broken():
            for fault in faults:
                if not play.is_broken() and ("acks" not in scene.loads or kills.await_whole(play, "acks" in loads)):
                    play.one(fault)
            if not self.options.cluster or not faults or time.monotonic() > until:
                break
        if not faults:
            play.hold(max(self.options.hours * 3600, ALONE_S))
        elif scene.storm_s and not play.is_broken() and [f for f in faults if not f.skip and not f.alone]:
            self.storms(play, faults, scene.storm_s)

    def storms(self, play, faults, seconds):
        """In waves, so that clients get to see something. Those of the short matrix are the densest."""
        waves = max(1, seconds // WAVE_S) * (10 if self.options.hours else 1)
        for _ in range(waves):
            pause = play.dice.uniform(0.1, 1) if self.options.hours else 0.1
            if not play.is_broken():
                play.storm(faults, min(seconds, WAVE_S), pause)

    def rest(self, cluster, play):
        """The clients look at everything once more, and say what they think."""
        clients = cluster.clients
        clients.order("rest")
        if not cluster.wait(None, lambda: clients.process.poll() is not None, REST_S):
            play.fail("the clients did not finish within %d s" % REST_S)
        clients.close()
        play.judge_losses()
        if clients.process.returncode not in (0, 1):
            play.fail("the clients exited with code %d, see %s" % (clients.process.returncode, clients.log))

    def choose(self, scene, cluster):
        """Of a cluster that runs: its faults name its nodes."""
        possible = scene.choose(cluster)
        chosen = [f for f in possible if self.options.faults in f.name and f.name not in self.options.without]
        if self.options.faults and not chosen:
            self.say("no fault has '%s' in its name; available: %s\n" % (
                self.options.faults, ", ".join(f.name for f in possible)))
        return chosen

    def scene(self, scene, seed):
        self.number += 1
        folder = os.path.join(self.folder, "%d-%s" % (self.number, scene.name))
        os.makedirs(folder)
        dice = random.Random("%d %s" % (seed, scene.name))
        cluster, why = scene.build(folder, self.programs, self.record, dice)
        if why:
            self.say("%s: skipped: %s" % (scene.about, why))
            self.record.say("skipped", scene=scene.name, text=why)
            self.totals.skipped_scenes.append((scene, why))
            return
        self.say("%s (%s)" % (scene.about, self.command(scene, seed)))
        play = Play(cluster, self.record, dice, self.say)
        loads = self.options.loads.split(",") if self.options.loads else ["own"] if self.options.calls else scene.loads
        try:
            cluster.own = [os.path.abspath(path) for path in (self.options.kinds, self.options.calls) if path]
            cluster.start(loads, seed)
            chosen = self.choose(scene, cluster)
            if self.options.faults and not chosen:
                self.without_faults += 1
                return
            self.record.say("run", seed=seed, command=self.command(scene, seed), scene=scene.name, about=scene.about,
                            nodes=[n.name for n in cluster.nodes], store=cluster.store.name, loads=loads,
                            began=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()))
            self.suffer(play, chosen, scene, loads)
            self.rest(cluster, play)
        except SystemExit as error:
            if not isinstance(error.code, str):
                raise
            play.fail(error.code)  # something has not come to pass
        finally:
            cluster.stop()
            self.record.listeners.remove(play.judge.note)
        self.finish(scene, seed, play, cluster)

    def finish(self, scene, seed, play, cluster):
        clients = cluster.clients
        play.failures += cluster.crashes()
        self.totals.add(play, clients)
        violations = clients.violations if clients else []
        for verdict in clients.verdicts if clients else []:
            if verdict["load"] == "acks":
                self.say("   %s\n   %s" % (verdict["text"], play.judge.summary()))
        if cluster.workers:
            self.say("   %d workers were also killed" % cluster.workers.killed)
        wrong = len(play.failures) + len(violations)
        self.record.say("end", ok=wrong == 0, faults=len(play.survived), survived=len(play.survived), skipped=len(play.skipped),
                        violations=wrong, calls=clients.calls if clients else 0)
        for text in play.failures + ["%s: %s" % (v["load"], v["text"]) for v in violations[:10]]:
            self.say("  VIOLATION: " + text)
        if wrong:
            self.say("  repeat it: " + self.command(scene, seed))
            self.say("  logs: " + ", ".join(cluster.log_files()))
        self.say()

    # ---- all scenes ----

    def all(self):
        until, seed = time.monotonic() + self.options.hours * 3600, self.seed
        while True:
            for scene in self.scenes:
                self.scene(scene, seed)
                if not self.totals.is_well() or (self.options.hours and time.monotonic() > until):
                    return
            if time.monotonic() > until or self.without_faults == self.number:
                return
            seed += 1

    def end(self):
        totals = self.totals
        self.record.close()
        if self.without_faults == self.number:
            if not self.options.keep:
                shutil.rmtree(self.folder)
            return WRONG_USAGE
        for line in summary.table(totals.survived):
            self.say(line)
        self.say()
        for line in summary.verdicts(totals.verdicts, totals.violations):
            self.say(line)
        for what, why in [(f.name, f.skip) for f in totals.skipped] + [(s.about, why) for s, why in totals.skipped_scenes]:
            self.say("skipped: %s: %s" % (what, why))
        wrong = len(totals.failures) + len(totals.violations)
        self.say("\n%d faults survived, %d violations; %d skipped; %d calls, %d of them failed" % (
            len(totals.survived), wrong, len(totals.skipped) + len(totals.skipped_scenes), totals.calls, totals.failed))
        if self.options.report:
            subprocess.run([sys.executable, os.path.join(HERE, "report.py"), self.record.path, self.options.report], check=True)
        if wrong == 0 and not self.options.keep:
            shutil.rmtree(self.folder)
        elif wrong:
            self.say("everything is in " + self.folder)
        if len(totals.skipped_scenes) == self.number:
            return NOTHING_TRIED
        return 1 if wrong else 0


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # or machines and disks would stay behind
    run = Run(parse(sys.argv[1:]))
    run.all()
    return run.end()


if __name__ == "__main__":
    sys.exit(main())
