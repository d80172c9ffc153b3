"""A random schema: a main table, a child table of lines, and a kind for them.

Statements have PREFIX before each table's name, so that they can run on the mapped tables and on the model."""
import json
from dataclasses import dataclass, field
from random import Random

from column_types import POSTGRES, SQLITE, ColumnType, number

PREFIX = "@"
IDS = range(1, 5)
COUNTER = ColumnType("integer", "int", number(6))
NAMES = ["alpha", "bravo", "delta", "echo", "golf", "hotel", "india", "kilo"]
# How lines are identified: by a serial key, a natural key, a position, a dictionary's key, a key that the state lacks, or not at all.
SHAPES = ["serial", "hidden", "natural", "keyless", "position", "dictionary"]

KIND_IMPORTS = """
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID
from troupe import Entity, durable, soon
import edits
"""


@dataclass(eq=False)
class Column:
    field: str
    type: ColumnType
    optional: bool = False  # the field may be None
    nullable: bool = False
    renamed: bool = False

    @property
    def name(self) -> str:
        return self.field + "s" * self.renamed

    def definition(self) -> str:
        return f"{self.name} {self.type.sql}{'' if self.nullable else ' NOT NULL'}"

    def annotation(self) -> str:
        return f"    {self.field}: {self.type.field}{' | None' if self.optional and self.type.field != 'Any' else ''}\n"

    def value(self, r: Random) -> str | None:
        return None if self.optional and r.random() < 0.15 else self.type.ordinary(r)

    def unusual(self) -> tuple[str, ...]:
        return self.type.unusual + ("NULL",) * (self.nullable and not self.optional)

    def literal(self, value: str | None) -> str:
        return "NULL" if value is None else self.type.literal(value)


def random_column(r: Random, name: str, column_type: ColumnType) -> Column:
    optional = column_type.field in ("datetime", "date", "time", "UUID", "Any") or r.random() < 0.5
    return Column(name, column_type, optional, optional or (column_type.field != "bool" and r.random() < 0.5))


@dataclass
class Edit:
    """A change of one entity, which the application can make with SQL and a client with a call."""
    id: int
    action: str  # set, add, repeat or remove
    label: str = ""  # of the lines; empty for the main row
    values: dict[Column, str | None] = field(default_factory=dict)

    def arguments(self) -> str:
        values = {column.field: (column.type.field, value) for column, value in self.values.items()}
        return json.dumps({"edit": {"action": self.action, "label": self.label, "values": values}})


class Schema:
    def __init__(self, seed: int, postgres: bool, sweep: bool) -> None:
        """With `sweep`, consecutive seeds go through all column types in order."""
        r = Random(f"schema {seed}")
        self.kind, self.postgres, self.shape = f"case{seed}", postgres, SHAPES[seed % len(SHAPES)]
        self.has_key = self.shape not in ("hidden", "keyless")
        self.layout = r.choice(["plain", "partitioned", "inherited"]) if postgres else "plain"
        self.calls_take = r.random() < 0.4
        types = POSTGRES if postgres else SQLITE
        chosen = [r.choice([one for one in types if one.wider]), *r.sample(types, len(NAMES) - 1)]
        if sweep:
            chosen = [types[(seed * len(NAMES) + i) % len(types)] for i in range(len(NAMES))]
        columns = [random_column(r, name, one) for name, one in zip(NAMES, chosen)]
        split = r.randint(4, 6)
        self.main, self.line = columns[:split], columns[split:]
        # A constraint keeps `stock` positive. A trigger counts the changes of `ping` in `tally` of the next entity.
        self.stock, self.ping = Column("stock", COUNTER), Column("ping", COUNTER)
        self.counters = [self.stock, self.ping, Column("tally", COUNTER)]
        self.unmapped = ["memo"]

    def source(self) -> str:
        name = self.kind.title()
        keys = {"dictionary": "", "serial": "    label: str\n    id: int = 0\n"}.get(self.shape, "    label: str\n")
        lines = f"dict[str, {name}Line]" if self.shape == "dictionary" else f"list[{name}Line]"
        return (f"\n@dataclass\nclass {name}Line:\n{''.join(c.annotation() for c in self.line)}{keys}"
                f"\nclass {name}(Entity):\n{''.join(c.annotation() for c in self.main + self.counters)}    lines: {lines}\n"
                f"    @soon\n    def change(self, edit: Any) -> str:\n        return edits.apply(self, {name}Line, edit)\n"
                f"    @durable\n    def try_change(self, edit: Any) -> str:\n        return edits.apply(self, {name}Line, edit)\n")

    def create_main(self, name: str) -> str:
        columns = [c.definition() for c in self.main] + [c.definition() + " DEFAULT 1" for c in self.counters]
        columns += [f"{one} text" for one in self.unmapped]
        return f"CREATE TABLE @{name} (id integer PRIMARY KEY, {', '.join(columns)}, CHECK (stock > 0));"

    def create_trigger(self) -> str:
        update = f"UPDATE @main SET tally = tally + 1 WHERE id = NEW.id % {len(IDS)} + 1;"
        head = "CREATE TRIGGER @pinged AFTER UPDATE ON @main FOR EACH ROW WHEN (NEW.ping <> OLD.ping)"
        if not self.postgres:
            return f"{head} BEGIN {update} END;"
        return f"CREATE FUNCTION @count() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {update} RETURN NULL; END'; {head} EXECUTE FUNCTION @count();"

    def create_lines(self) -> str:
        serial = f"id {'serial' if self.postgres else 'integer'}, ", "id"
        extra, key = {"serial": serial, "hidden": serial, "keyless": ("", ""),
                      "position": ("position integer, ", "main_id, position")}.get(self.shape, ("", "main_id, label"))
        primary = f", PRIMARY KEY ({key})" if key else ""
        foreign = "FOREIGN KEY (main_id) REFERENCES @main"
        table = f"CREATE TABLE @lines ({extra}main_id integer NOT NULL, label text NOT NULL, memo text, "
        table += ", ".join(c.definition() for c in self.line) + primary
        if self.layout == "plain":
            return f"{table}, {foreign});"
        if self.layout == "inherited":
            return f"{table}); CREATE TABLE @lines_old ({foreign}{primary}) INHERITS (@lines);"
        return f"{table}) PARTITION BY HASH ({key or 'label'});" + "".join(
            f"CREATE TABLE @lines_{i} PARTITION OF @lines ({foreign}) FOR VALUES WITH (MODULUS 2, REMAINDER {i});" for i in (0, 1))

    def create(self, r: Random) -> str:
        rows = ", ".join(f"({i}, 'memo {i}', {', '.join(c.literal(c.type.ordinary(r)) for c in self.main)})" for i in IDS)
        return (f"{self.create_main('main')} {self.create_trigger()} {self.create_lines()}"
                f" INSERT INTO @main (id, memo, {', '.join(c.name for c in self.main)}) VALUES {rows};")

    def widen(self, column: Column) -> str:
        """Change a column to its wider type, and return the migration. On SQLite it recreates the main table, as frameworks do."""
        column.type = column.type.wider or column.type
        if self.postgres:
            return f"ALTER TABLE {self.table_of(column)} ALTER {column.name} TYPE {column.type.sql};"
        return (f"{self.create_main('next')} INSERT INTO @next SELECT * FROM @main; DROP TABLE @main;"
                f" ALTER TABLE @next RENAME TO @main; {self.create_trigger()}")

    def table_of(self, column: Column) -> str:
        return "@lines" if column in self.line else "@main"

    def update(self, entity: int, label: str, assignments: str) -> str:
        if label:
            return f"UPDATE @lines SET {assignments} WHERE main_id = {entity} AND label = '{label}';"
        return f"UPDATE @main SET {assignments} WHERE id = {entity};"

    def statement(self, edit: Edit, by_application: bool) -> str:
        cells = {column.name: column.literal(value) for column, value in edit.values.items()}
        lines = f"FROM @lines WHERE main_id = {edit.id} AND label = '{edit.label}'"
        if edit.action == "set":
            return self.update(edit.id, edit.label, ", ".join(f"{name} = {value}" for name, value in cells.items()))
        if edit.action == "remove":
            return f"DELETE {lines};"
        if edit.action == "repeat":
            names = ", ".join(["main_id", "label", *(c.name for c in self.line)])
            return f"INSERT INTO @lines ({names}) SELECT {names} {lines} LIMIT 1;"
        cells.update(main_id=str(edit.id), label=f"'{edit.label}'", memo=f"'memo {edit.label}'" if by_application else "NULL")
        if self.shape == "position":
            cells["position"] = f"(SELECT count(*) + 1 FROM @lines WHERE main_id = {edit.id})"
        table = "@lines_old" if by_application and self.layout == "inherited" else "@lines"
        return f"INSERT INTO {table} ({', '.join(cells)}) VALUES ({', '.join(cells.values())});"

    def dump(self) -> str:
        """Return a query for PREFIX, the entity and the exact values of each row. Serial keys are left out, since they may have gaps."""
        # SQLite's quote() ends at a zero byte, and its result may be invalid UTF-8.
        cell = "'{0}', {0}::text" if self.postgres else "'{0}', iif(typeof({0}) = 'text', 'text ' || hex({0}), quote({0}))"
        build = "json_build_object" if self.postgres else "json_object"
        main = [c.name for c in self.main + self.counters] + self.unmapped
        line = ["label", "memo", *(c.name for c in self.line)] + ["position"] * (self.shape == "position")
        return " UNION ALL ".join(f"SELECT '@', {owner}, {build}({', '.join(map(cell.format, names))}) FROM @{table}"
                                  for table, owner, names in (("main", "id", main), ("lines", "main_id", line)))
