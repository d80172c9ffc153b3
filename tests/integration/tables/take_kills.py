"""`troupe take` and `give-back` on PostgreSQL, while SQL and calls compete for the same slots and processes are killed.

    take_kills.py BUILD [ROUNDS]

Gates in the database hold a move at one of its steps. Then one party dies, and the command is typed again. Afterwards exactly
one side keeps each venue, no slot is sold twice, no acknowledged booking is lost, and `troupe diff` finds nothing.

Without ROUNDS each step and each victim comes at least once. With it every step meets every victim, and then so many kills
come at random moments."""
import collections
import contextlib
import itertools
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import booking_race as b
from booking_race import Booking, Caller, Session, SqlError, Told, Writer, slot
from tables_fixture import DEADLINE_S, Tables, expect, read, tables, wait, write

VENUES = 6
TAKE, GIVE_BACK = "take", "give-back"
READ, LOCKED, COMMIT, SAVE = 1, 2, 3, 4  # gates, as the keys of advisory locks
STEPS = {READ: "its rows are read", LOCKED: "its keepers are locked", COMMIT: "it commits", SAVE: "a save commits"}

# A gate holds only the node, and polls, as the store does not wait for locks. Deferred triggers run last: a commit that is
# held there takes effect even if the node is dead by then.
GATES = f"""
CREATE FUNCTION public.gate(step int) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
    IF current_setting('application_name') <> 'node' THEN RETURN true; END IF;
    WHILE NOT pg_try_advisory_lock_shared(step) LOOP PERFORM pg_sleep(0.005); END LOOP;
    RETURN pg_advisory_unlock_shared(step);
END $$;
CREATE FUNCTION public.at_gate() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN PERFORM public.gate(TG_ARGV[0]::int); RETURN NEW; END $$;
CREATE TRIGGER locked BEFORE UPDATE ON troupe.keeper
    FOR EACH ROW WHEN (OLD.keeper <> NEW.keeper) EXECUTE FUNCTION public.at_gate({LOCKED});
CREATE CONSTRAINT TRIGGER commits AFTER UPDATE ON troupe.keeper INITIALLY DEFERRED
    FOR EACH ROW WHEN (OLD.keeper <> NEW.keeper) EXECUTE FUNCTION public.at_gate({COMMIT});
CREATE CONSTRAINT TRIGGER saves AFTER UPDATE ON troupe.entity INITIALLY DEFERRED
    FOR EACH ROW WHEN (NEW.kind = 'venue' AND NOT NEW.deleted) EXECUTE FUNCTION public.at_gate({SAVE});"""
AT_A_GATE = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
SIDES = """SELECT CASE WHEN (k.keeper = 'troupe') = (e.id IS NOT NULL) THEN k.keeper ELSE 'neither or both' END
             FROM troupe.keeper k LEFT JOIN troupe.entity e ON (e.kind, e.id, e.deleted) = (k.kind, k.id, false)
            WHERE k.kind = 'venue' ORDER BY k.id"""
LOST_CONNECTION = {b.NO_CONNECTION, "57P01"}
MAY_BE_TOLD = {
    "READ COMMITTED": {b.BOOKED, b.KEPT_BY_TROUPE, b.SLOT_IS_TAKEN} | LOST_CONNECTION,
    "REPEATABLE READ": {b.BOOKED, b.KEPT_BY_TROUPE, b.SLOT_IS_TAKEN, b.OLD_SNAPSHOT} | LOST_CONNECTION,
    "call": {b.BOOKED, b.KEPT_BY_TABLES, b.SLOT_IS_BOOKED, b.UNANSWERED, "UNAVAILABLE", "UNKNOWN", "ABORTED", "DEADLINE_EXCEEDED"}}


class Stage:
    """One node with the map of venues, and what a test does to them."""

    def __init__(self, t: Tables) -> None:
        self.t, self.sql, self.numbers, self.own = t, Session(t.url), itertools.count(), itertools.count(10 ** 6)
        t.sample(venues=VENUES)
        self.address = self.start_node()
        t.sql(GATES)
        gated = read(t.map("venue")).replace(" WHERE v.deleted_at IS NULL;", f" WHERE v.deleted_at IS NULL AND public.gate({READ});")
        t.troupe("map", "use", write("venue.sql", gated))
        self.client = b.Client(self.address, timeout=DEADLINE_S)

    def start_node(self, *options: str) -> str:
        return self.t.node("n1", "--store", self.t.url + "&application_name=node", *options)

    def choose(self) -> Booking:
        """Return a booking of one of the few slots that all clients are after just now."""
        number = next(self.numbers) // (2 * VENUES) + random.randrange(2)
        return Booking(random.randint(1, VENUES), slot(number), random.randint(1, VENUES))

    def free(self, venue: int, user: int = 1) -> Booking:
        return Booking(venue, slot(next(self.own)), user)

    def call(self, booking: Booking) -> str:
        return Caller(self.client, lambda: booking).book()[1]

    def sides(self) -> list[str]:
        return self.sql.run(SIDES)

    @contextlib.contextmanager
    def started(self, *words: str) -> Iterator[subprocess.Popen[bytes]]:
        with open("command.log", "ab") as log, subprocess.Popen(
                [os.path.join(self.t.build, "bin", "troupe"), *words], env=self.t.environment(), stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, start_new_session=True) as command:
            try:
                yield command
            finally:
                kill_command(self, command)


# ---- victims ----

Victim = Callable[[Stage, subprocess.Popen[bytes]], None]


def kill_command(_: Stage, command: subprocess.Popen[bytes]) -> None:
    if command.poll() is None:
        os.killpg(command.pid, signal.SIGKILL)
        command.wait()


def kill_node(s: Stage, _: subprocess.Popen[bytes]) -> None:
    s.t.stop("n1", signal.SIGKILL)


def end_sessions(s: Stage, condition: str) -> None:
    s.sql.run(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND {condition}")


def kill_connections(s: Stage, _: subprocess.Popen[bytes]) -> None:
    end_sessions(s, "application_name = 'node'")


def kill_old_transactions(s: Stage, _: subprocess.Popen[bytes]) -> None:
    end_sessions(s, "application_name = 'old-app'")


def kill_database(s: Stage, _: subprocess.Popen[bytes]) -> None:
    s.t.server.stop()
    s.sql.close()
    s.t.server.start()


VICTIMS = [kill_command, kill_node, kill_connections, kill_old_transactions, kill_database]
MOMENTS = [(TAKE, READ), (GIVE_BACK, SAVE), (TAKE, LOCKED), (GIVE_BACK, LOCKED), (TAKE, COMMIT), (GIVE_BACK, COMMIT)]
FEW = list(zip(MOMENTS, [kill_command, kill_connections, kill_old_transactions, kill_database, kill_node, kill_connections]))


# ---- what must hold ----

def is_kept_by(s: Stage, side: str) -> None:
    """Have both sides try each venue."""
    expect(f"the store has all as {side}: {s.sides()}", s.sides() == [side] * VENUES)
    for venue in range(1, VENUES + 1):
        by_sql = Writer(s.t.url, lambda venue=venue: s.free(venue))
        told = by_sql.book()[1], s.call(s.free(venue))
        by_sql.session.close()
        wanted = (b.KEPT_BY_TROUPE, b.BOOKED) if side == "troupe" else (b.BOOKED, b.KEPT_BY_TABLES)
        expect(f"only {side} may change venue/{venue}: {told}", told == wanted)


def nothing_is_amiss(s: Stage, told: Told) -> None:
    expect(f"no slot is sold twice: {told.sold_twice()}", not told.sold_twice())
    for one in list(told.attempts):
        expect(f"a client may be told so: {one}", one.outcome in MAY_BE_TOLD[one.who])
    lost = set(told.lost(s.sql))  # their venues may be behind for a moment
    wait(f"acknowledged bookings are in the table: {lost}", lambda: not lost.intersection(told.lost(s.sql)))


def type_it_again(s: Stage, told: Told, what: str, command: subprocess.Popen[bytes]) -> None:
    if "n1" not in s.t.nodes:
        s.start_node("--listen", s.address)
    side = "troupe" if what == TAKE else "tables"
    expect(f"one side keeps each: {s.sides()}", set(s.sides()) <= {"troupe", "tables"})
    if command.wait(2 * DEADLINE_S) == 0:
        expect("a command that ends well has moved all", s.sides() == [side] * VENUES)
    s.t.troupe(what, "venue")
    is_kept_by(s, side)
    begun = time.monotonic()
    wait(f"{side} sells again", lambda: any(one.outcome == b.BOOKED and one.begun > begun for one in told.attempts[-50:]))
    nothing_is_amiss(s, told)


# ---- scenarios ----

def killed_at_a_gate(s: Stage, told: Told, what: str, step: int, victim: Victim) -> None:
    gate = Session(s.t.url)
    gate.run(f"SELECT pg_advisory_lock({step})")
    if step == SAVE:
        wait("a save is held", lambda: s.sql.run(AT_A_GATE))
    with s.started(what, "venue") as command:
        wait(f"{what} is held when {STEPS[step]}", lambda: s.sql.run(AT_A_GATE))
        if step in (READ, SAVE):  # others come to these gates, too
            wait("the command is at work", lambda: command.poll() is not None or has_looked(s))
        victim(s, command)
        gate.close()
        type_it_again(s, told, what, command)


def has_looked(s: Stage) -> bool:
    return bool(s.sql.run("""SELECT 1 FROM pg_stat_activity WHERE application_name NOT IN ('node', 'test', 'old-app')
                                AND state = 'idle' AND query <> ''"""))


def killed_at_random(s: Stage, told: Told, what: str, victim: Victim) -> None:
    with s.started(what, "venue") as command:
        with contextlib.suppress(subprocess.TimeoutExpired):
            command.wait(random.uniform(0, 0.15))
        victim(s, command)
        type_it_again(s, told, what, command)


def kills_under_competition(s: Stage, rounds: int | None) -> None:
    writers = [Writer(s.t.url, s.choose, isolation, venues) for isolation in ("READ COMMITTED", "REPEATABLE READ") for venues in (1, 2)]
    held = FEW if rounds is None else [(moment, victim) for victim in VICTIMS for moment in MOMENTS]
    with b.race([*writers, *(Caller(s.client, s.choose) for _ in range(4))], per_second=20) as told:
        for (what, step), victim in held:
            print(f"{what}: {victim.__name__} when {STEPS[step]}", flush=True)
            killed_at_a_gate(s, told, what, step, victim)
        for _, what in zip(range(rounds or 0), itertools.cycle((TAKE, GIVE_BACK))):
            killed_at_random(s, told, what, random.choice(VICTIMS))
        s.t.troupe(TAKE, "venue", *map(str, range(1, VENUES + 1, 2)))
    nothing_is_amiss(s, told)
    s.t.troupe("diff", "venue")
    s.t.troupe(TAKE, "venue")
    s.t.troupe("diff", "venue")
    in_states = {Booking(venue, one["slot"], int(one["booking"]["user"]))
                 for venue in range(1, VENUES + 1) for one in s.client.get(f"venue/{venue}")["slots"]}
    expect("the states have every booking", in_states.issuperset(told.booked()))
    s.t.troupe(GIVE_BACK, "venue")
    outcomes = collections.Counter((one.who, one.outcome) for one in told.attempts)
    print(*(f"{who}: {n} {outcome}" for (who, outcome), n in sorted(outcomes.items())), sep="\n")
    expect("all have competed", all(outcomes[who, b.BOOKED] for who in MAY_BE_TOLD))


def sells_twice_beside_an_open_transaction(s: Stage, commits: bool) -> bool:
    """Take all while a booking at venue/1 is not committed yet. Return whether a call gets its slot, too."""
    old, booking = Session(s.t.url, "old-app"), s.free(1)
    old.run("BEGIN; " + booking.insert())
    with s.started(TAKE, "venue") as command:
        wait("the others are taken meanwhile", lambda: s.sides()[1:] == ["troupe"] * (VENUES - 1))
        if commits:
            old.run("COMMIT")
        old.close()
        command.wait(DEADLINE_S)
    s.t.troupe(TAKE, "venue")
    outcome = s.call(booking._replace(user=2))
    expect(f"the slot of a dead transaction is free: {outcome}", commits or outcome == b.BOOKED)
    if commits and outcome == b.BOOKED:
        return True
    s.t.troupe(GIVE_BACK, "venue")
    return False


def an_old_snapshot_lets_nothing_through(s: Stage) -> None:
    for isolation in ("REPEATABLE READ", "SERIALIZABLE"):
        old, booking = Session(s.t.url, "old-app"), s.free(2)
        old.run(f"BEGIN ISOLATION LEVEL {isolation}; SELECT count(*) FROM app.bookings")
        s.t.troupe(TAKE, "venue", "2")
        try:
            old.run(booking.insert() + "; COMMIT")
            expect(f"{isolation} is refused", False)
        except SqlError as error:
            expect(f"by the keeper: {error}", error.state in (b.OLD_SNAPSHOT, b.KEPT_BY_TROUPE))
        old.close()
        s.t.troupe(GIVE_BACK, "venue", "2")


def the_trigger_without_its_lock_is_caught(s: Stage) -> None:
    for source in s.sql.run("SELECT pg_get_functiondef(tgfoid) FROM pg_trigger WHERE tgrelid = 'app.bookings'::regclass AND NOT tgisinternal"):
        s.sql.run(source.replace("FOR SHARE", ""))
    s.sql.run("ALTER TABLE app.bookings DROP CONSTRAINT bookings_venue_id_fkey")  # the key's lock would hold `out` up
    expect("the mutant sells a slot twice", sells_twice_beside_an_open_transaction(s, commits=True))


if __name__ == "__main__":
    with tables(sys.argv[1], "postgres") as opened:
        stage = Stage(opened)
        with stage.client:
            for commits in (True, False):
                expect("a slot is sold once", not sells_twice_beside_an_open_transaction(stage, commits))
            an_old_snapshot_lets_nothing_through(stage)
            kills_under_competition(stage, int(sys.argv[2]) if len(sys.argv) > 2 else None)
            the_trigger_without_its_lock_is_caught(stage)
