"""Constraints of mapped tables refuse transactions, on one node and across two.

    transaction_tables.py BUILD postgres|sqlite"""

import sys
from collections.abc import Callable, Iterator
from typing import Any

from python_nodes import connect, find_on, refusal, start, wait_balanced
from tables_app import Clerk, Person
from tables_fixture import Tables, tables, write
from troupe import AlreadyExists, Client, FailedPrecondition, OutOfRange

PEOPLE = 200
SCHEMA = f"""
CREATE TABLE team (id integer PRIMARY KEY);
CREATE TABLE person (
    id integer PRIMARY KEY, email text NOT NULL CONSTRAINT one_email UNIQUE,
    age int NOT NULL CONSTRAINT adults_only CHECK (age > 17), team int CONSTRAINT known_team REFERENCES team);
INSERT INTO team VALUES (1);
INSERT INTO person WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < {PEOPLE})
SELECT n, n || '@x', 20, 1 FROM g;
"""
# The change, the error, and the constraint as PostgreSQL and SQLite name it.
VIOLATIONS = [
    ({"email": "1@x"}, AlreadyExists, "one_email", "person.email"),
    ({"age": 5}, FailedPrecondition, "adults_only", "adults_only"),
    ({"team": 9}, FailedPrecondition, "known_team", "FOREIGN KEY"),
]

Fields = dict[str, Any]


def declared_method(client: Client, person: str, clerk: str, fields: Fields) -> None:
    client(Person, person).edit_checked(fields)


def as_coordinator(client: Client, person: str, clerk: str, fields: Fields) -> None:
    client(Person, person).edit(fields, clerk)


def as_participant(client: Client, person: str, clerk: str, fields: Fields) -> None:
    client(Clerk, clerk).file(person, fields)


def from_client(client: Client, person: str, clerk: str, fields: Fields) -> None:
    with client.transaction() as t:
        t(Clerk, clerk).file()
        t(Person, person).edit(fields)


def declined(client: Client, person: str, clerk: str) -> None:
    with client.transaction() as t:
        t(Person, person).edit({"age": 99})
        t(Clerk, clerk).decline()


def edit_two(client: Client, edits: dict[str, Fields]) -> None:
    with client.transaction() as t:
        for person, fields in edits.items():
            t(Person, person).edit(fields)


def check_person(t: Tables, client: Client, person: str, age: int) -> None:
    state, row = client.get(f"person/{person}"), t.sql(f"SELECT email, age, team FROM person WHERE id = {person}")
    assert state == {"email": f"{person}@x", "age": age, "team": 1}, state
    assert row == f"{person}@x|{age}|1", row


def constraints_refuse(t: Tables, client: Client, person: str, clerk: str) -> None:
    ways: list[Callable[[Client, str, str, Fields], None]] = [declared_method, as_coordinator, as_participant, from_client]
    age, files = 20, client(Clerk, clerk).file()
    for way in ways:
        for fields, status, *names in VIOLATIONS:
            error = refusal(way, client, person, clerk, fields)
            assert type(error) is status and error.refused_by == f"person/{person}", (way, error)
            assert error.reason == "CONSTRAINT", (way, error)
            assert names[0 if t.postgres else 1] in error.text, (way, error)
            check_person(t, client, person, age)
            assert client.get(Clerk, clerk).files == files, (way, fields)
        age, files = age + 1, files + (way is not declared_method)
        way(client, person, clerk, {"age": age})
        check_person(t, client, person, age)
        assert client.get(Clerk, clerk).files == files, way


def participants_conflict_with_each_other(t: Tables, client: Client, one: str, other: str) -> None:
    error = refusal(edit_two, client, {one: {"email": "same@x"}, other: {"email": "same@x"}})
    assert type(error) is AlreadyExists and error.refused_by in (f"person/{one}", f"person/{other}"), error
    error = refusal(edit_two, client, {one: {"age": 30}, other: {"age": 5}})
    assert type(error) is FailedPrecondition and error.refused_by == f"person/{other}", error
    for person in one, other:
        check_person(t, client, person, 20)
    edit_two(client, {one: {"age": 30}, other: {"age": 30}})
    for person in one, other:
        check_person(t, client, person, 30)


def an_unchanged_entity_does_not_refuse(t: Tables, client: Client, person: str, clerk: str) -> None:
    """The table refuses the person's state, but the transactions do not change that state."""
    files = client(Clerk, clerk).file()
    client(Person, person, ack="durable").edit_soon({"age": 5})
    with client.transaction() as read_first:
        read_first(Person, person).node()
        read_first(Clerk, clerk).file()
    as_coordinator(client, person, clerk, {})
    client(Person, person).edit_soon({"age": 6})
    as_coordinator(client, person, clerk, {})
    assert client.get(Clerk, clerk).files == files + 3
    assert type(refusal(as_coordinator, client, person, clerk, {"age": 7})) is FailedPrecondition
    client(Person, person).edit_soon({"age": 21})
    as_coordinator(client, person, clerk, {})
    check_person(t, client, person, 21)


def a_refused_entity_is_not_created(t: Tables, client: Client, clerk: str) -> None:
    person = str(PEOPLE + 1)
    assert type(refusal(from_client, client, person, clerk, {"email": "1@x", "age": 20})) is AlreadyExists
    assert refusal(client.get, Person, person).status == "NOT_FOUND"
    assert t.sql(f"SELECT count(*) FROM person WHERE id = {person}") == "0"
    from_client(client, person, clerk, {"email": f"{person}@x", "age": 20, "team": 1})
    check_person(t, client, person, 20)


def tables_keep_the_entity(t: Tables, client: Client, person: str, clerk: str) -> None:
    """Without `changes: take`, a client's transaction can read the entity, but cannot change it."""
    with client.transaction() as reads:
        reads(Clerk, clerk).node()
        state = reads.get(Person, person)
    assert reads.result(state).email == f"{person}@x"
    error = refusal(from_client, client, person, clerk, {"age": 30})
    assert type(error) is FailedPrecondition and error.refused_by == f"person/{person}", error
    check_person(t, client, person, 20)
    t.sql(f"UPDATE person SET age = 20 WHERE id = {person}")


def transactions_take_the_entity(t: Tables, client: Client, people: Iterator[str], clerk: str) -> None:
    for node in t.nodes:
        for way in as_coordinator, as_participant, from_client:
            person = find_on(client, node, "person", people)
            t.sql(f"UPDATE person SET age = 40 WHERE id = {person}")
            way(client, person, clerk, {"team": 1})
            check_person(t, client, person, 40)
            assert "Troupe" in t.refusal(f"UPDATE person SET age = 41 WHERE id = {person}")
        person = find_on(client, node, "person", people)
        assert type(refusal(declined, client, person, clerk)) is OutOfRange
        check_person(t, client, person, 20)


def main() -> None:
    with tables(sys.argv[1], sys.argv[2]) as t:
        for name in "n1", "n2":
            start(t, name, "tables_app.py")
        t.sql(SCHEMA)
        wait_balanced(t)
        draft = t.troupe("map", "draft", "person", "--table", "person", "--timeout", "60s")
        t.troupe("map", "use", write("person.sql", draft))
        with connect(t) as client:
            people = map(str, range(2, PEOPLE + 1))
            clerk = find_on(client, "n1", "clerk", map(str, range(PEOPLE)))
            for node in t.nodes:
                tables_keep_the_entity(t, client, find_on(client, node, "person", people), clerk)
            t.troupe("map", "use", write("person.sql", "-- changes: take\n" + draft))
            transactions_take_the_entity(t, client, people, clerk)
            for node in t.nodes:
                constraints_refuse(t, client, find_on(client, node, "person", people), clerk)
                an_unchanged_entity_does_not_refuse(t, client, find_on(client, node, "person", people), clerk)
                pair = find_on(client, "n1", "person", people), find_on(client, node, "person", people)
                participants_conflict_with_each_other(t, client, *pair)
            a_refused_entity_is_not_created(t, client, clerk)
        t.troupe("diff", "person", "--timeout", "60s")


main()
