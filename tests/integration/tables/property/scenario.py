"""One seed of the property test: random steps, each followed by a comparison with the model."""
import json
import re
from collections import Counter
from random import Random

from edits import APPLIED
from model import Model
from schemas import IDS, Column, Edit, Schema
from tables_fixture import Refused, Tables, expect, wait, write

STEPS = 40
TIMEOUT = ("--timeout", "60s")


class Scenario:
    def __init__(self, t: Tables, seed: int, sweep: bool, counts: Counter[str]) -> None:
        self.t, self.r, self.sweep, self.counts = t, Random(seed), sweep, counts
        self.schema = Schema(seed, t.postgres, sweep)
        self.kind, self.model = self.schema.kind, Model(t, self.schema)
        self.taken: set[int] = set()
        self.labels: dict[int, list[str]] = {entity: [] for entity in IDS}
        self.unusual: dict[int, list[tuple[str, Column]]] = {entity: [] for entity in IDS}  # cells, by label and column
        self.outdated = False  # the tables were migrated after `map use`
        self.serial = 1
        self.trace: list[str] = []

    def troupe(self, *words: str, codes: tuple[int, ...] = (0,)) -> str:
        self.trace.append("troupe " + " ".join(words))
        said: str = self.t.troupe(*words, codes=codes)
        self.trace.append("    " + " ".join(said.split())[:500])
        return said

    def sql(self, text: str) -> None:
        self.trace.append(text)
        self.model.write_both(text)

    def verify(self) -> None:
        if self.outdated:
            self.model.compare(self.taken)
        else:
            self.model.settle(self.taken)

    def use_map(self, check: bool) -> None:
        draft = self.troupe("map", "draft", self.kind, "--table", self.model.mapped + "main", *TIMEOUT)
        expect(f"the draft maps every field:\n{draft}", "Fields without a column" not in draft)
        with_deletes = re.sub(r"(?m)^--   ", "", draft)
        directives = "-- changes: take\n" * self.schema.calls_take + "-- unordered: lines\n" * (self.schema.shape == "keyless")
        name = write(self.kind + ".sql", with_deletes.replace("\n", "\n" + directives, 1))
        if check:
            self.troupe("map", "check", name)
        self.troupe("map", "use", name)
        self.outdated = False

    def next_serial(self) -> str:
        self.serial += 1
        return str(self.serial)

    def new_line(self, entity: int) -> Edit:
        return Edit(entity, "add", "l" + self.next_serial().zfill(4), {c: c.value(self.r) for c in self.schema.line})

    def unrelated_edit(self, entity: int) -> Edit:
        return Edit(entity, "set", values={self.schema.stock: self.next_serial()})

    def random_edit(self, entity: int) -> Edit:
        r, schema, labels = self.r, self.schema, self.labels[entity]
        action = r.choice(["main", "main", "add", "line", "line", "remove"] if labels else ["main", "add"])
        if action == "add":
            return self.new_line(entity)
        if action == "remove":
            return Edit(entity, "remove", labels[-1] if schema.shape == "position" else r.choice(labels))
        if action == "line" and schema.has_key:
            return Edit(entity, "set", r.choice(labels), {c: c.value(r) for c in r.sample(schema.line, 1)})
        if action == "line" and all(label != labels[-1] for label, _ in self.unusual[entity]):
            return Edit(entity, "repeat", labels[-1])
        return Edit(entity, "set", values={c: c.value(r) for c in r.sample(schema.main, 2)})

    def record(self, edit: Edit) -> None:
        if edit.action == "add":
            self.labels[edit.id].append(edit.label)
        if edit.action == "remove":
            self.labels[edit.id].remove(edit.label)
        self.unusual[edit.id] = [(label, column) for label, column in self.unusual[edit.id]
                                 if label != edit.label or (edit.action != "remove" and column not in edit.values)]
        self.verify()

    def may_refuse(self, entity: int) -> bool:
        return self.outdated or bool(self.unusual[entity])

    def write(self, edit: Edit) -> None:
        """Make an edit with SQL, which must fail exactly if Troupe keeps the entity."""
        try:
            self.sql(self.schema.statement(edit, by_application=True))
        except Refused as error:
            expect(f"the write succeeds: {error}", edit.id in self.taken and "Troupe" in str(error))
            self.counts["writes refused"] += 1
            return
        expect("a write to a taken entity is refused", edit.id not in self.taken)
        self.counts["writes"] += 1
        self.record(edit)

    def send(self, edit: Edit, method: str = "change") -> bool:
        """Return whether a call succeeds. No table can refuse `change`, which is not durable."""
        words = "call", f"{self.kind}/{edit.id}", method, edit.arguments(), "--ack", "durable"
        return APPLIED in self.troupe(*words, *TIMEOUT, codes=(0, 1))

    def call(self, edit: Edit) -> None:
        """Make an edit with a call, which must succeed if Troupe keeps the entity or can take it."""
        for column in edit.values:
            # An unusual value can read as None. Setting None then changes nothing.
            if edit.values[column] is None and (edit.label, column) in self.unusual[edit.id]:
                edit.values[column] = column.type.ordinary(self.r)
        if not self.send(edit):
            expect("the call succeeds", edit.id not in self.taken and (not self.schema.calls_take or self.may_refuse(edit.id)))
            self.counts["calls refused"] += 1
            return
        expect("a call is refused while the tables keep the entity", edit.id in self.taken or self.schema.calls_take)
        self.taken.add(edit.id)
        self.model.write_copy(self.schema.statement(edit, by_application=False))
        self.counts["calls"] += 1
        self.record(edit)

    def move(self, command: str, *entities: int) -> set[int]:
        """Run `take` or `give-back`, and return the entities that it refused."""
        said = self.troupe(command, self.kind, *map(str, entities), "--json", *TIMEOUT, codes=(0, 1))
        report = json.loads(said.split("\n")[0]) if said.startswith("{") else {}
        refused = {int(reason["id"]) for reason in report["reasons"]} if "reasons" in report else set(entities)
        moved = set(entities) - refused
        self.taken = self.taken | moved if command == "take" else self.taken - moved
        self.counts[command] += report.get("moved", 0)
        self.counts[command + " refused"] += len(refused)
        self.verify()
        return refused

    def take(self, *entities: int) -> None:
        """Take entities. If one is refused, replace its unusual values, after which it must be taken."""
        for entity in sorted(self.move("take", *entities)):
            expect(f"entity {entity} has only ordinary values and is taken", self.may_refuse(entity))
            if self.outdated:
                continue
            name = f"{self.kind}/{entity}"
            expect("`diff` lists what `take` refuses", name in self.troupe("diff", name, codes=(4,)))
            self.replace_unusual(entity)
            self.take(entity)

    def give_back(self, *entities: int) -> None:
        expect("the entities are given back", not self.move("give-back", *entities) or self.outdated)

    def replace_unusual(self, entity: int) -> None:
        for label, column in dict.fromkeys(self.unusual[entity]):
            self.write(Edit(entity, "set", label, {column: column.type.ordinary(self.r)}))
        wait("the entity reloads", lambda: self.t.troupe("get", f"{self.kind}/{entity}", *TIMEOUT, codes=(0, 1)).startswith("{"))

    def step_edit(self, entity: int) -> None:
        (self.call if entity in self.taken else self.write)(self.random_edit(entity))

    def step_wrong_side(self, entity: int) -> None:
        if entity in self.taken:
            self.write(self.random_edit(entity))
        else:
            self.call(self.unrelated_edit(entity))

    def step_move(self, entity: int) -> None:
        (self.give_back if entity in self.taken else self.take)(*sorted({entity, self.r.choice(IDS)}))

    def step_unusual_value(self, entity: int) -> None:
        column = self.r.choice([c for c in self.schema.main + (self.schema.line if self.labels[entity] else []) if c.type.unusual])
        self.try_value(entity, column, self.r.choice(column.unusual()))

    def step_all_unusual_values(self, entity: int) -> None:
        self.write(self.new_line(entity))
        for column in self.schema.main + self.schema.line:
            for value in column.unusual():
                self.try_value(entity, column, value)

    def try_value(self, entity: int, column: Column, value: str) -> None:
        """Write a value that the state may be unable to hold. Then take the entity, and change another value in the same row."""
        r, schema = self.r, self.schema
        if entity in self.taken:
            self.give_back(entity)
        label = r.choice(self.labels[entity]) if column in schema.line else ""
        self.sql(schema.update(entity, label, f"{column.name} = {value}"))
        self.unusual[entity].append((label, column))
        self.verify()
        # A call to an entity whose rows cannot be read would be retried until its timeout.
        if schema.calls_take and "cannot be read" not in self.troupe("diff", f"{self.kind}/{entity}", codes=(0, 4)):
            self.call(self.unrelated_edit(entity))
        self.take(entity)
        self.counts["unusual values taken"] += (label, column) in self.unusual[entity]
        if label and schema.has_key:
            other = r.choice([c for c in schema.line if c is not column])
            self.call(Edit(entity, "set", label, {other: other.value(r)}))
        self.call(self.unrelated_edit(entity))

    def step_constraint(self, entity: int) -> None:
        """Violate a constraint with a call. The entity must stay with Troupe until another call corrects it."""
        self.take(entity)
        violation = Edit(entity, "set", values={self.schema.stock: "-1"})
        expect("a durable call is refused", not self.send(violation, "try_change"))
        expect("the call succeeds", self.send(violation))
        expect("an unwritten state is not given back", self.move("give-back", entity))
        self.call(self.unrelated_edit(entity))

    def step_trigger(self, entity: int) -> None:
        """Make the application's trigger change the next entity's row, which it may do only if the tables keep that entity."""
        self.take(entity)
        edit, following = Edit(entity, "set", values={self.schema.ping: self.next_serial()}), entity % len(IDS) + 1
        expect("the call succeeds", self.send(edit))
        if following in self.taken:
            self.verify()
            self.troupe("give-back", f"{self.kind}/{following}", *TIMEOUT)
            self.taken.remove(following)
        self.model.write_copy(self.schema.statement(edit, by_application=False))
        self.model.settle({entity, following})
        self.take(following)
        self.call(self.unrelated_edit(following))

    def step_add_column(self, _entity: int) -> None:
        name = "extra" + self.next_serial()
        self.schema.unmapped.append(name)
        self.sql(f"ALTER TABLE @main ADD COLUMN {name} text DEFAULT '{name}';")

    def step_migrate(self, entity: int) -> None:
        """Widen or rename a mapped column, carry on with the outdated map, and then install a new draft."""
        r, schema = self.r, self.schema
        narrow = [c for c in schema.main + (schema.line if schema.postgres else []) if c.type.wider]
        column = r.choice(narrow or schema.main)
        if narrow:
            self.sql(schema.widen(column))
        else:
            old, column.renamed = column.name, not column.renamed
            self.sql(f"ALTER TABLE @main RENAME COLUMN {old} TO {column.name};")
        self.outdated = True
        self.verify()
        for one in IDS:
            edit = self.new_line(one) if column in schema.line else Edit(one, "set", values={column: column.type.ordinary(r)})
            (self.call if one in self.taken else self.write)(edit)
        (self.give_back if entity in self.taken else self.take)(entity)
        if entity in self.taken:
            self.call(self.unrelated_edit(entity))
        self.use_map(check=False)
        self.counts["migrations"] += 1

    def run(self) -> None:
        self.sql(self.schema.create(self.r))
        for entity in self.r.choices(IDS, k=6):
            self.write(self.new_line(entity))
        self.use_map(check=True)
        steps = [self.step_constraint, self.step_trigger, self.step_add_column, self.step_migrate, self.step_migrate]
        steps += self.r.choices([self.step_edit, self.step_unusual_value, self.step_move, self.step_wrong_side], [6, 3, 2, 1], k=STEPS - len(steps))
        self.r.shuffle(steps)
        for step in [self.step_all_unusual_values] if self.sweep else steps:
            self.trace.append("# " + step.__name__)
            step(self.r.choice(IDS))
            self.verify()
        self.take(*IDS)
        for entity in IDS:
            self.call(self.unrelated_edit(entity))
        self.troupe("diff", self.kind)
        self.give_back(*IDS)
        self.troupe("map", "drop", self.kind)
        self.verify()
