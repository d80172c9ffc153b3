#!/usr/bin/env python3
"""Plays docs/guides/migrating.md on apps/examples/shop: five phases and their ways back, while the old application books by SQL.

    migrating.py BUILD
"""
import os
import re
import sys
import time
from collections import Counter

from migrating_answers import NEW_YEARS_EVE, answers, bookings_of
from migrating_reader import SOURCE, Browser, Reader, python_with_django
from tables_fixture import Refused, expect, read, tables, wait

sys.path.insert(0, os.path.join(SOURCE, "sdk", "python", "src"))
from troupe import Client, NotFound  # noqa: E402

VENUES, USERS, FRENCH_VENUES = range(1, 101), range(1, 201), range(1, 21)
SLOT = """to_char(starts_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI"Z"')"""
# The page promises 1 s and 30 s, which are not to be timed on a loaded machine. These limits tell "late" from "never".
SHOWS_S, SAVED_S = 10, 40


def told(app):
    """Return what old-app or new-app was told so far: (answer, venue, slot, user, text)."""
    lines = [(line + " ").split(" ", 4) for line in read(app + ".txt").split("\n")[:-1]]
    return [(answer, int(venue), slot, user, text) for answer, venue, slot, user, text in lines]


def hears(app, answer, venues=VENUES, times=3):
    """Wait until an application is told this some more times."""
    begin = len(told(app))
    wait("%s hears %s" % (app, answer), lambda: sum(one[0] == answer and one[1] in venues for one in told(app)[begin:]) >= times)


def hears_only(app, allowed, begin=0):
    others = [one for one in told(app)[begin:] if one[0] not in ("booked", "cancelled", "occupied") and not allowed(one)]
    expect("%s was told %s" % (app, others[:5]), not others)


def nothing(_):
    return False


class Scenario:
    def __init__(self, t, reader, troupe):
        self.t, self.reader, self.type, self.troupe = t, reader, reader.type, troupe
        self.old_answers = None

    def sql(self, text):
        return self.t.sql(text, database="shop")

    def rows(self, text):
        return [tuple(line.split("|")) for line in self.sql(text).splitlines()]

    def refusal(self, text):
        try:
            self.sql(text)
        except Refused as error:
            return str(error)
        return ""

    def booked_in_rows(self):
        rows = self.rows(f"SELECT venue_id, {SLOT}, user_id FROM app.bookings WHERE status <> 'cancelled'")
        return {(int(venue), slot, user) for venue, slot, user in rows}

    def booked_in_entities(self):
        return {(id, slot, one["user"]) for id in VENUES for slot, one in bookings_of(self.troupe.get("venue/%d" % id)).items()}

    def letters(self, user):
        try:
            return self.troupe.get("mailbox/%d" % user)["letters"]
        except NotFound:
            return []

    def old_questions_have_the_same_answers(self):
        now = [self.sql(question) for question in self.reader.questions()[:2]]
        self.old_answers = self.old_answers or now
        expect("%s, and before %s" % (now, self.old_answers), all(now) and now == self.old_answers)

    def nothing_is_lost_or_sold_twice(self):
        """Compare what both applications were told with the rows. Neither may be booking."""
        stands = Counter()
        for answer, venue, slot, user, _ in told("old-app") + told("new-app"):
            stands[venue, slot, user] += {"booked": 1, "cancelled": -1}.get(answer, 0)
        rows = Counter(row for row in self.booked_in_rows() if row[1] >= "2099")
        expect("lost: %s; never acknowledged: %s" % (stands - rows, rows - stands), +stands == rows and not -stands)
        return len(rows)

    def rows_as_entities(self):
        self.type("old-app setup")
        hears("old-app", "booked")
        self.old_questions_have_the_same_answers()
        self.type("start() {")
        self.type("troupe map check")
        names = self.rows("SELECT name, country, price_cents FROM app.venues ORDER BY id")
        places = [self.troupe.get("venue/%d" % id)["place"] for id in VENUES]
        expect("places", names == [(place["name"], place["country"], place["price_minor"]) for place in places])
        hears("old-app", "booked")
        self.reader.run("kill -STOP $old_app")  # for one comparison; an open transaction of it stays open
        began = time.monotonic()
        wait("each venue equals its rows", lambda: self.booked_in_entities() == self.booked_in_rows())
        expect("changes show soon", time.monotonic() - began < SHOWS_S)
        self.reader.run("kill -CONT $old_app")
        expect("a call is refused", "FAILED_PRECONDITION" in self.reader.run(
            """! troupe call venue/1 book '{"slot": "2098-01-01T20:00Z", "user": "1"}'"""))

        untouched = "SELECT md5(string_agg(t::text || xmin, '' ORDER BY id)) FROM app.%s t"
        untouched = ";".join(untouched % table for table in ("venues", "users"))
        before = self.sql(untouched)
        self.type("for kind in venue user email; do troupe map drop")
        expect("the triggers are gone", self.sql("""SELECT count(*) FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
                                                     WHERE NOT tgisinternal AND c.relnamespace = 'app'::regnamespace""") == "0")
        expect("the tables are untouched", self.sql(untouched) == before)
        hears("old-app", "booked")
        self.reader.run("for kind in venue user email; do troupe map use $kind.sql; done")
        hears_only("old-app", nothing)

    def new_features(self):
        self.type("export TROUPE_WORKER")
        self.type("old-app cancel 42")
        wait("the offer", lambda: self.letters(81))
        self.type("troupe get mailbox/81")

        # No event tells of a cancellation while the node is dead, and the test calls neither venue nor waitlist afterwards.
        for user in ("83", "84"):
            self.troupe.call("waitlist/45", "join", {"slot": NEW_YEARS_EVE, "user": user})
        self.reader.run("kill -9 $(cat node-1.pid); ! wait $(cat node-1.pid); $shop/old-app cancel 45 " + NEW_YEARS_EVE)
        self.reader.run("start node-1 127.0.0.1:7700")
        wait("the offer after a kill", lambda: self.letters(83))

        self.type("unset TROUPE_WORKER")
        self.reader.run("troupe kinds && troupe get venue/42 >/dev/null")
        hears("old-app", "booked")
        self.sql("TRUNCATE reports.waitlist, reports.waitlist_entries")  # the page installs this map only once
        self.type("export TROUPE_WORKER")
        hears_only("old-app", nothing)

    def each_offer_was_made_once(self):
        letters = [len(self.letters(user)) for user in (81, 82, 83, 84)]
        expect("letters: %s" % letters, letters == [1, 0, 1, 0])

    def log_in(self):
        self.type("manage.py migrate")
        self.reader.run("$shop/manage.py makemigrations --check --dry-run")
        expect("the migration has filled all rows", self.sql("SELECT count(*) FROM app.venues WHERE seated = capacity / 2") == "100")
        browser = Browser(self.reader.address["127.0.0.1:8000"])
        wait("the back office", browser.is_served)
        browser.submit("login/?next=/admin/", username="ann", password="change-me")
        return browser

    def renames(self, browser, venue):
        """Save a venue in the back office. Return whether that was done, or else was refused with a message."""
        name = self.troupe.get("venue/%d" % venue)["place"]["name"] + " (new)"
        page = browser.submit("office/venue/%d/change/" % venue, name=name)
        saved = self.sql("SELECT name FROM app.venues WHERE id = %d" % venue) == name
        said = "was changed successfully" if saved else "Not saved. venue/%d is kept by Troupe" % venue
        expect("%s: %s" % (said, re.findall(r'<ul class="(?:message|error)list.*?</ul>', page, re.S)), said in page)
        if saved:
            wait("the new name", lambda: self.troupe.get("venue/%d" % venue)["place"]["name"] == name)
        return saved

    def one_country_moves(self):
        self.type("troupe map\n")
        self.type("-- instead:")
        hears("new-app", "FAILED_PRECONDITION")
        self.type("troupe take venue,user --where")
        hears("new-app", "booked", FRENCH_VENUES)
        hears("old-app", "TM100", FRENCH_VENUES)
        hears("old-app", "booked")
        self.old_questions_have_the_same_answers()
        self.type("troupe call venue/1 book")
        abroad = "INSERT INTO app.bookings (venue_id, user_id, starts_at) VALUES (21, 1, '2098-06-22 20:00Z')"
        expect("a taken user at a venue that is not", "user/1 is kept by Troupe" in self.refusal(abroad))

        browser = self.log_in()
        listed = browser.open("office/booking/?venue__id__exact=1&starts_at__year=2098")
        expect("the list has the booking by call", re.search(r"June 21, 2098.*Paris Hall 1.*User 1\b.*booked", listed))
        expect("only what is not taken is saved", self.renames(browser, 21) and not self.renames(browser, 1))
        expect("new-app books in France only", all(one[1] in FRENCH_VENUES for one in told("new-app") if one[0] == "booked"))

        self.type("troupe give-back venue,user --where")
        hears("old-app", "booked", FRENCH_VENUES)
        begin = len(told("old-app"))
        expect("saved after the give-back", self.renames(browser, 1))
        again = "INSERT INTO app.bookings (venue_id, user_id, starts_at) VALUES (1, 2, '2098-06-21 20:00Z')"
        expect("the booking by call stands", "bookings_slot" in self.refusal(again))
        hears("old-app", "booked", FRENCH_VENUES)
        hears_only("old-app", nothing, begin)
        hears_only("old-app", lambda one: one[0] == "TM100" and one[1] in FRENCH_VENUES)

    def all_move(self):
        self.type("troupe take venue,user\n")
        hears("old-app", "TM100", times=20)
        self.nothing_is_lost_or_sold_twice()
        expect("the venues have what the rows have", self.booked_in_entities() == self.booked_in_rows())
        hears_only("new-app", lambda one: one[0] == "FAILED_PRECONDITION")

    def fewer_writes(self):
        self.sql("""CREATE TABLE public.writes (name text);
            CREATE FUNCTION public.note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.writes VALUES (NEW.name); RETURN NULL; END';
            CREATE TRIGGER note AFTER UPDATE ON app.users FOR EACH ROW WHEN (NEW.id = 7) EXECUTE FUNCTION public.note()""")
        said = self.type("seq 1000")
        began = time.monotonic()

        def is_saved():
            return self.sql("SELECT name FROM app.users WHERE id = 7") == "Ann 1000"

        expect("what may be lost is said: " + said, re.search(r" [1-9]\d* dirty.* lag \d", said, re.S) or is_saved())
        self.ten_questions()  # while the interval passes
        while not is_saved():
            expect("saved in time", time.monotonic() - began < SAVED_S)
            time.sleep(0.2)
        writes = self.rows("SELECT name FROM public.writes")
        expect("few writes: %s" % writes[:9], 1 <= len(writes) <= 3)
        self.type("--ack durable")

    def ten_questions(self):
        for venue, user in ((2, "2"), (3, "2"), (4, "3"), (5, "3")):  # for question 8: user/2 is in two places, user/3 was
            self.troupe.call("venue/%d" % venue, "book", {"slot": "2098-07-01T20:00Z", "user": user})
        self.troupe.call("venue/5", "cancel", {"slot": "2098-07-01T20:00Z", "user": "3"})
        self.old_questions_have_the_same_answers()
        self.sql_gives_what_entities_have()

    def sql_gives_what_entities_have(self):
        def states(kind, ids):
            return {id: self.troupe.get("%s/%d" % (kind, id)) for id in ids}

        def gigs():
            return {(int(gig["venue"]), gig["slot"], str(id)) for id, user in states("user", USERS).items() for gig in user.get("gigs", [])}

        wait("users have heard of their gigs", lambda: gigs() == self.booked_in_rows())
        right = answers(states("venue", VENUES), states("user", USERS), states("waitlist", (42, 45)))
        for question, rows in zip(self.reader.questions(), right, strict=True):
            rows = [tuple(map(str, row)) for row in rows]
            expect("%s\ngives %s, not %s" % (question, self.rows(question), rows), rows and self.rows(question) == rows)

    def more_nodes(self):
        begin = len(told("new-app"))
        self.type("start node-2")
        wait("node-2 has its share", lambda: re.search(r"node-2 +up +active +1,\d\d\d", self.reader.run("troupe ring")))
        hears("new-app", "booked", times=100)
        self.type("kill -9")
        hears("new-app", "booked", times=300)
        counts = re.findall(r"^\d+$", self.type("grep -c ^booked"), re.M)
        expect("the page's counts: %s" % counts, counts == [str(self.nothing_is_lost_or_sold_twice())] * 2)
        hears_only("new-app", nothing, begin)
        self.type("stop node-3")
        self.sql_gives_what_entities_have()
        self.each_offer_was_made_once()

    def all_the_way_back(self):
        self.type("troupe give-back venue,user --drop-pending")
        hears("old-app", "booked")
        begin = len(told("old-app"))
        hears("old-app", "booked", times=20)
        said = self.type("kill $old_app")
        expect(said, "%d TM100" % sum(one[0] == "TM100" for one in told("old-app")) in said)
        hears_only("old-app", nothing, begin)
        hears_only("old-app", lambda one: one[0] == "TM100")
        self.nothing_is_lost_or_sold_twice()
        self.old_questions_have_the_same_answers()


def main():
    with tables(sys.argv[1], "postgres") as t, Reader(t, python_with_django()) as reader:
        with Client(reader.address["127.0.0.1:7700"], timeout=60) as troupe:
            scenario = Scenario(t, reader, troupe)
            for step in (scenario.rows_as_entities, scenario.new_features, scenario.one_country_moves, scenario.all_move,
                         scenario.fewer_writes, scenario.more_nodes, scenario.all_the_way_back):
                began = time.monotonic()
                step()
                print("%s: %.1f s" % (step.__name__, time.monotonic() - began), flush=True)
        expect("not typed: %s" % [reader.blocks[at][2] for at in reader.untyped], not reader.untyped)


main()
