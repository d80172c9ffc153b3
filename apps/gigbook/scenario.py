#!/usr/bin/env python3
"""The main job on real data, told in figures: tools/quickstart runs it.

Three nodes are started, venues are made of real places, and gigs are booked there, some of the slots wanted
by two users at once. In the midst of it one node is killed with SIGKILL and its guardian starts it again;
another falls silent altogether, the others take over from it, and later it comes back; a third is stopped
and started again. The clients go on. Then everything is counted: each booking that was acknowledged has to
be at its venue, no slot may be booked twice, and each user's own list has to say the same as the venues.
Who has watched some of the venues all the while has to have seen all of their bookings, in order.
At last an entity with a mistake in its code ends its node, and is held back while all others are answered.
And somebody signs up, as on the pages, and can book in no name but his own.

What a client was told is what `troupe load --replies` wrote down; what is there is read through the
nodes' ordinary methods.

    scenario.py --build DIR --data DIR [--store URL] [--once]

Exit code: 0 everything was as promised, 1 something was not.
"""
import argparse
import collections
import datetime
import importlib.machinery
import importlib.util
import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import urllib.error
import urllib.request

sys.dont_write_bytecode = True
from processes import Broken, Load, Login, Node, Watch, free_port, prepare

HERE = os.path.dirname(os.path.abspath(__file__))

VENUES = 1000    # of the sample's, where gigs are booked
USERS = 500      # who book
GIGS = 40000     # slots that somebody wants
RIVALS = 10      # every tenth of them is wanted by two
WATCHED = 100    # of the venues
CRASH_AT, SILENT_AT, BACK_AT, STOP_AT = 0.15, 0.35, 0.55, 0.75  # of the gigs acknowledged
NODES = 3
START_S = 60     # to be patient for on a slow machine
LISTS_S = 120    # until all users have heard of their gigs
WATCH_S = 60     # until a watcher has seen everything

Gig = collections.namedtuple("Gig", "venue slot user reference")


def say(text=""):
    print(text, flush=True)


def count(n):
    return format(n, ",d")


def load_module(name, path):
    loader = importlib.machinery.SourceFileLoader(name, path)
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(name, loader))
    loader.exec_module(module)
    return module


def line(entity, method, payload):
    return json.dumps({"entity": entity, "method": method, "payload": payload}, ensure_ascii=False)


# ---- the scenario ----

class Scenario:
    def __init__(self, args, calls):
        self.args, self.calls = args, calls
        places = calls.read_places(os.path.join(HERE, "data", "places.tsv"), None)
        self.places = list(places)
        self.data = args.data
        self.today = datetime.datetime.now(datetime.timezone.utc).date()
        ports = []
        while len(ports) < 2 * NODES + 1:
            ports.append(free_port(ports))
        self.login_port = ports[-1]
        self.nodes = [Node("node-%d" % (i + 1), ports[i], ports[NODES + i], args.build, self.data,
                           args.store, args.cluster) for i in range(NODES)]
        self.loads = []  # and whatever else has to be closed

    def load(self, name, lines, *options):
        load = Load(self.args.build, self.addresses(), lines, self.data, name, options)
        self.loads.append(load)
        return load

    def ask(self, name, lines, *options):
        """Makes the calls, all of which must succeed; the replies in the order of the lines."""
        load = self.load(name, lines, *options)
        load.wait()
        replies = {reply["line"]: reply for reply in load.new_replies()}
        for number in range(1, len(lines) + 1):
            reply = replies.get(number)
            if reply is None or reply["status"] != "OK":
                raise Broken("%s\n    returned: %s\n%s"
                             % (lines[number - 1], json.dumps(reply), load.said()))
        return [replies[number].get("reply") or {} for number in range(1, len(lines) + 1)], load

    def tell(self):
        self.start()
        self.make_venues()
        gigs, acknowledged, early = self.book()
        self.check_watch(self.check_venues(gigs, acknowledged, early))
        self.check_users(gigs, acknowledged)
        self.make_a_mistake()
        self.sign_up()
        self.check_pages()

    def addresses(self):
        return ",".join(node.address for node in self.nodes)

    def start(self):
        prepare(self.args.build, self.data, self.login_port)
        began = time.monotonic()
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_ready()
        self.login = Login(self.login_port, self.nodes, self.data)
        self.loads.append(self.login)
        self.wait_healthy()
        say("1. Three nodes")
        say("   They found each other through their shared store in %.1f s. Each owns a third of the partitions."
            % (time.monotonic() - began))
        say("   Store: %s" % mask(self.args.store))
        self.show_members()

    def troupe(self, *arguments):
        return subprocess.run([os.path.join(self.args.build, "bin", "troupe"), *arguments,
                               "--node", self.addresses()], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)

    def show_members(self):
        say()
        for text in self.troupe("members").stdout.splitlines():
            say("      " + text if text else "")
        say()

    def wait_healthy(self):
        """All serve, all agree, everything is where it belongs."""
        deadline = time.monotonic() + START_S
        while True:
            asked = self.troupe("status", "--json")
            ring = self.troupe("ring")
            if asked.returncode == 0 and "all on their target nodes" in ring.stdout:
                return
            if time.monotonic() > deadline:
                raise Broken("the cluster did not stabilize:\n%s%s\n%s"
                             % (asked.stdout, asked.stderr, ring.stdout))
            time.sleep(0.05)

    def make_venues(self):
        lines = [self.calls.create(place) for place in self.places]
        _, load = self.ask("venues", lines, "--ack", "durable")
        say()
        say("2. Venues")
        say("   %s venues created from real places and committed in %.1f s: %s/s."
            % (count(len(lines)), load.seconds, count(int(len(lines) / load.seconds))))

    # -- booking, and a crash --

    def make_gigs(self):
        step = max(1, len(self.places) // VENUES)
        venues = [place["geonameid"] for place in self.places[::step]][:VENUES]
        first = datetime.datetime.combine(self.today + datetime.timedelta(days=7), datetime.time(20))
        gigs = []
        for k in range(GIGS):
            slot = (first + datetime.timedelta(days=k // len(venues))).strftime(self.calls.SLOT)
            venue = venues[k % len(venues)]
            gigs.append(Gig(venue, slot, str(k * 7919 % USERS + 1), "gig-%d" % k))
            if k % RIVALS == 0:
                gigs.append(Gig(venue, slot, str(k * 7919 % USERS + 2), "rival-%d" % k))
        return gigs

    def book(self):
        gigs = self.make_gigs()
        rivals = len(gigs) - GIGS
        say()
        say("3. Bookings during node failures")
        say("   Booking %s slots at %s venues for %s users; two users compete for %s of the slots."
            % (count(GIGS), count(VENUES), count(USERS), count(rivals)))
        lines = [line("venue/" + gig.venue, "book",
                      {"slot": gig.slot, "user": gig.user, "reference": gig.reference})
                 for gig in gigs]
        self.watch = Watch(self.args.build, self.addresses(), sorted({gig.venue for gig in gigs})[:WATCHED],
                           self.data)
        self.loads.append(self.watch)
        while len(self.watch.seen()[0]) < WATCHED:
            if self.watch.process.poll() is not None:
                raise Broken("troupe watch exited:\n" + self.watch.said())
            time.sleep(0.05)
        load = self.load("gigs", lines, "--timeout", "120s")
        acknowledged, refused = set(), 0
        early = None
        events = [(CRASH_AT, self.crash), (SILENT_AT, self.fall_silent), (BACK_AT, self.come_back),
                  (STOP_AT, self.stop_one)]
        while True:
            running = load.process.poll() is None
            for reply in load.new_replies():
                if reply["status"] == "OK":
                    acknowledged.add(reply["line"] - 1)
                elif reply["status"] == "ALREADY_EXISTS":
                    refused += 1
                else:
                    raise Broken("%s\n    returned: %s" % (lines[reply["line"] - 1],
                                                              json.dumps(reply)))
            if events and len(acknowledged) >= GIGS * events[0][0]:
                early = early or frozenset(acknowledged)
                events.pop(0)[1](len(acknowledged))
                continue
            if not running:
                break
            time.sleep(0.005)
        load.wait()
        if events:
            raise Broken("the bookings finished before all faults were injected:\n" + load.said())
        say("   The clients retried automatically: %s bookings acknowledged, %s refused as taken"
            % (count(len(acknowledged)), count(refused)))
        say("   (%.1f s in total)." % load.seconds)
        if len(acknowledged) != GIGS or refused != rivals:
            raise Broken("%d slots should have been booked, and %d requests refused:\n%s"
                         % (GIGS, rivals, load.said()))
        return gigs, acknowledged, early

    def crash(self, acknowledged):
        node = self.nodes[1]
        pid = node.crash()
        seconds = node.wait_ready()
        say("   After %s acknowledged bookings: kill -9 %d, the process of %s. Its guardian starts it"
            % (count(acknowledged), pid, node.name))
        say("   again, and it serves its own partitions after %.2f s." % seconds)

    def fall_silent(self, acknowledged):
        node = self.nodes[2]
        node.kill()
        say("   After %s: kill -9 of %s and its guardian, like a machine failure. The others take"
            % (count(acknowledged), node.name))
        say("   over its partitions when its 5 s lease expires; calls to them wait.")

    def come_back(self, acknowledged):
        node = self.nodes[2]
        node.start()
        node.wait_ready()
        say("   After %s: %s is restarted, and its partitions move back while calls continue."
            % (count(acknowledged), node.name))

    def stop_one(self, acknowledged):
        node = self.nodes[0]
        began = time.monotonic()
        node.stop()
        say("   After %s: SIGTERM to %s, which the clients are connected to. Its partitions move to the"
            % (count(acknowledged), node.name))
        say("   others, it exits with 0 after %.2f s, and is started again."
            % (time.monotonic() - began))
        node.start()
        node.wait_ready()

    # -- counting --

    def check_venues(self, gigs, acknowledged, early):
        say()
        say("4. Checking the data")
        names = [place["geonameid"] for place in self.places]
        replies, _ = self.ask("check-venues",
                              [line("venue/" + name, "bookings", {"limit": 1000}) for name in names])
        there, slots, doubles = {}, set(), 0
        for name, reply in zip(names, replies):
            for booking in reply.get("bookings", []):
                key = (name, booking["slot"])
                doubles += key in slots
                slots.add(key)
                there[Gig(name, booking["slot"], booking["user"], booking["reference"])] = booking
        missing = [gigs[k] for k in acknowledged if gigs[k] not in there]
        claims = collections.Counter((gigs[k].venue, gigs[k].slot) for k in acknowledged)
        doubles += sum(n > 1 for n in claims.values())
        say("   %s of %s venues are there." % (count(len(replies)), count(len(names))))
        say("   %s of %s acknowledged bookings are at their venues;"
            % (count(len(acknowledged) - len(missing)), count(len(acknowledged))))
        say("   of the %s from before the first crash: %s."
            % (count(len(early)), count(sum(gigs[k] in there for k in early))))
        say("   %s slots are booked twice or acknowledged to two users." % count(doubles))
        if missing or doubles:
            raise Broken("lost: %s" % missing[:5] if missing else "booked twice")
        if len(there) != len(acknowledged):
            raise Broken("%d bookings exist that were never acknowledged"
                         % (len(there) - len(acknowledged)))
        return there

    def check_watch(self, there):
        """`there`: the bookings that the venues have, with the time of each."""
        made = collections.defaultdict(dict)
        for gig, booking in there.items():
            made[gig.venue][gig.reference] = int(booking["booked_at_ms"])
        deadline = time.monotonic() + WATCH_S
        while True:
            seen, shown = self.watch.seen()
            lacking = [venue for venue in seen if set(seen[venue]) != set(made[venue])]
            if len(seen) == WATCHED and not lacking:
                break
            if time.monotonic() > deadline:
                raise Broken("the watcher of %d venues missed bookings, for example of venue/%s"
                             % (len(seen), (lacking or ["?"])[0]))
            time.sleep(0.2)
        for venue, references in seen.items():
            times = [made[venue][reference] for reference in references]
            if times != sorted(times) or len(references) != len(made[venue]):
                raise Broken("the bookings of venue/%s were seen out of order, or twice" % venue)
        say("   A client watched %s of the venues and saw all %s bookings, once and in order"
            % (count(WATCHED), count(sum(map(len, seen.values())))))
        say("   (%s of them in the snapshots sent after a venue's node failed)." % count(shown))

    def check_users(self, gigs, acknowledged):
        """The venues tell the users, and that takes a moment after the crash."""
        expected = collections.defaultdict(set)
        for k in acknowledged:
            expected[gigs[k].user].add(gigs[k])
        users = sorted(expected)
        deadline = time.monotonic() + LISTS_S
        while True:
            replies, _ = self.ask("check-users", [line("user/" + user, "bookings", {"limit": 1000})
                                                  for user in users])
            wrong = [user for user, reply in zip(users, replies)
                     if {Gig(gig["venue"], gig["slot"], user, gig["reference"])
                         for gig in reply.get("bookings", [])} != expected[user]]
            if not wrong:
                break
            if time.monotonic() > deadline:
                raise Broken("the lists of %d users do not match the venues, for example user/%s"
                             % (len(wrong), wrong[0]))
            time.sleep(0.2)
        say("   The lists of all %s users match the venues." % count(len(users)))

    # -- a mistake in C --

    def make_a_mistake(self):
        say()
        say("5. A crash in a C plugin")
        self.ask("works", [line("mistake/%d" % i, "work", {}) for i in range(100)])
        say("   troupe call mistake/7 slip      # writes to a null pointer, in the node's own process")
        began = time.monotonic()
        slipped = self.troupe("call", "mistake/7", "slip")
        if "FAILED_PRECONDITION" not in slipped.stderr or "segmentation fault" not in slipped.stderr:
            raise Broken("the crashing call returned: %s%s" % (slipped.stdout, slipped.stderr))
        for text in textwrap.wrap(slipped.stderr.strip(), 94):
            say("      " + text)
        self.ask("works-on", [line("mistake/%d" % i, "work", {}) for i in range(100) if i != 7])
        say("   The node crashed and its guardian restarted it; the 99 other entities had all replied %.2f s"
            % (time.monotonic() - began))
        say("   after the call. `troupe quarantine` lists crashed entities; `troupe release` re-enables them.")
        if self.troupe("release", "mistake/7").returncode != 0:
            raise Broken("mistake/7 cannot be released")
        self.ask("works-again", [line("mistake/7", "work", {})])

    # -- somebody logs in --

    def sign_up(self):
        say()
        say("6. Login")
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

        def post(url, request, expected):
            asked = urllib.request.Request(url, json.dumps(request).encode(), {"Content-Type": "application/json"})
            try:
                answer = browser.open(asked, timeout=START_S)
            except urllib.error.HTTPError as refusal:
                answer = refusal
            except OSError as why:
                raise Broken("%s does not answer: %s" % (url, why))
            with answer:
                if answer.status != expected:
                    raise Broken("%s returned %d: %s" % (url, answer.status, answer.read().decode()))
                return json.load(answer)

        post(self.login.url + "sign-up", {"name": "Zoë", "password": secrets.token_urlsafe()}, 200)
        gig = self.make_gigs()[0]
        venue = "%s/v1/call/venue/%s/" % (self.nodes[0].url, gig.venue)
        post(venue + "book", {"slot": gig.slot[:10] + "T22:00Z", "user": "zoë"}, 200)
        refusal = post(venue + "cancel", {"slot": gig.slot, "user": gig.user}, 403)
        say("   Zoë signs up with a password, and books a gig. She tries to cancel one of user/%s:" % gig.user)
        say("      %s: %s" % (refusal["title"], refusal["detail"]))

    # -- afterwards --

    def pages(self):
        """The addresses of a venue's page and of the cluster's."""
        gig = self.make_gigs()[0]
        node = self.nodes[0].url
        return "%s/app/?venue=%s&day=%s" % (node, gig.venue, gig.slot[:10]), node + "/"

    def check_pages(self):
        for page in self.pages():
            try:
                urllib.request.urlopen(page, timeout=START_S).close()
            except OSError as why:
                raise Broken("%s cannot be loaded: %s" % (page, why))

    def stay(self):
        venue = self.make_gigs()[0].venue
        say()
        self.wait_healthy()
        say("The nodes stay up. Some commands to try:")
        say()
        say("    export PATH=%s/bin:$PATH TROUPE_NODE=%s" % (self.args.build, self.addresses()))
        say("    export TROUPE_TOKEN_FILE=%s" % os.environ["TROUPE_TOKEN_FILE"])
        say("    troupe call venue/%s get" % venue)
        say("    troupe call venue/%s book '{\"slot\": \"2030-06-21T19:30Z\", \"user\": \"7\"}'"
            % venue)
        say("    troupe watch venue:%s     # while you book there from another terminal" % venue)
        say("    troupe status; troupe members; troupe ring")
        say("    kill -9 %d     # %s: watch it come back with troupe members"
            % (self.nodes[1].proper(), self.nodes[1].name))
        say()
        say("Open these pages side by side:")
        say()
        say("    book at a venue          %s" % self.pages()[0])
        say("    cluster dashboard        %s" % self.pages()[1])
        say()
        say("Sign up on the venue page to book. To see entities in the dashboard, sign in with the token in that "
            "file.")
        say("The logs: %s" % os.path.join(self.data, "*.log"))
        say("Ctrl-C stops the nodes and deletes this directory.")
        while True:
            for node in self.nodes:
                if node.process.poll() is not None:
                    raise Broken("%s exited unexpectedly with code %d:\n%s"
                                 % (node.name, node.process.returncode, node.log_tail()))
            time.sleep(0.2)

    def close(self):
        for load in self.loads:
            load.close()
        broken = None
        for node in self.nodes:
            try:
                node.stop()
            except Broken as why:
                broken = broken or why
        return broken


def mask(url):
    """The url without what may be a password."""
    scheme, has_host, _ = url.partition("://")
    return scheme + "://***" if has_host else url


# ---- from the outside ----

def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", required=True, metavar="DIR", help="where bin/ and lib/ are")
    parser.add_argument("--data", required=True, metavar="DIR",
                        help="parent directory for this run's logs and default store")
    parser.add_argument("--store", metavar="URL", help="default: a new SQLite file")
    parser.add_argument("--once", action="store_true", help="exit after the demo")
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    os.makedirs(args.data, exist_ok=True)
    args.data = tempfile.mkdtemp(prefix="run-", dir=os.path.abspath(args.data))
    # A cluster of its own, so that a database which is used again has nothing of an earlier run.
    args.cluster = "quickstart-" + os.path.basename(args.data)[4:].replace("_", "-")
    if args.store is None:
        args.store = "sqlite:" + os.path.join(args.data, "troupe.db")
    return args


class Interrupted(Exception):
    pass


def interrupt(number, frame):
    raise Interrupted()


def main():
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt)
    args = parse_arguments()
    calls = load_module("places_to_calls", os.path.join(HERE, "data", "places-to-calls"))
    scenario = Scenario(args, calls)
    code = 0
    told = False
    late = None
    try:
        try:
            say()
            scenario.tell()
            told = True
            if args.once:
                say()
                say("All checks passed.")
            else:
                scenario.stay()
        except Interrupted:
            code = 0 if told else 1
            say()
        finally:
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                signal.signal(number, signal.SIG_IGN)
            late = scenario.close()
            if late is None:
                say("The nodes have stopped; everything is persisted.")
        if late is not None:
            raise late
    except Broken as broken:
        code = 1
        if late not in (None, broken):
            broken = Broken("%s\nand then, at the end: %s" % (broken, late))
        print("quickstart: check failed: %s" % broken, file=sys.stderr)
        print("quickstart: the logs are in %s" % args.data, file=sys.stderr)
    if code == 0:
        shutil.rmtree(args.data, ignore_errors=True)
    return code


if __name__ == "__main__":
    sys.exit(main())
