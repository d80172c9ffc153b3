"""Rows of a kind with an inferred schema are held only after a change: map_upgrades.py BUILD"""

import json
import os
import shutil
import sys

from tables_fixture import Tables, expect, tables, wait, write

MAIN = os.path.abspath(os.path.join(sys.argv[1], "share/troupe/typescript/dist/worker/main.js"))
CODE = """
import { Entity } from "troupe";
export class Cart extends Entity {
  static calls = { add: "durable" };
  %s
  lines = [];
  add(line) { this.lines.push(line); }
}
export class Shop extends Entity {
  static calls = { move: "durable" };
  address = { city: "" };
  move(address) { this.address = address; }
}
"""
MOVES_SKU = """static version = 2;
  static upgrade({ lines }) { return { lines: lines.map(({ sku }) => ({ item: { sku } })) }; }"""
CART = """-- kind: cart
-- out
INSERT INTO line SELECT e.key, e.value->>'sku', e.value->>'note' FROM state s, json_each(s.state, '$.lines') e WHERE true
ON CONFLICT (n) DO UPDATE SET sku = excluded.sku, note = excluded.note;
"""
# The form of a draft, to which its user has added the optional member `zip`.
SHOP = """-- kind: shop
-- out
UPDATE shop AS t SET city = n.city, zip = n.zip
FROM (SELECT s.id, s.state->'address'->>'city' AS city, s.state->'address'->>'zip' AS zip FROM state s) n WHERE t.id = n.id;
"""
BOX = "UPDATE shop AS t SET box = s.state->'address'->'post'->>'box' FROM state s WHERE t.id = s.id;\n"


def start(t: Tables, version: str) -> None:
    t.node("n1", "--partitions", "256", "--worker", f"node '{MAIN}' {write('app.mjs', CODE % version)}", kinds=None)


def is_held(t: Tables, name: str, method: str, value: object) -> bool:
    return "The rows are held" in t.troupe("call", name, method, json.dumps(value), "--timeout", "60s")


def skus(t: Tables) -> list[str]:
    return t.sql("SELECT coalesce(sku, 'NULL') FROM line ORDER BY n").split()


def unchanged_code_writes_rows(t: Tables) -> None:
    t.troupe("map", "use", write("cart.sql", CART))
    t.troupe("map", "use", write("shop.sql", SHOP + BOX), "--overwrite")
    expect("a line needs no note", not is_held(t, "cart/1", "add", {"sku": "a"}) and skus(t) == ["a"])
    expect("an address needs no zip", not is_held(t, "shop/1", "move", {"city": "Oslo"}))


def reload_refuses_a_rename_without_a_version(t: Tables) -> None:
    write("app.mjs", (CODE % "static version = 1;").replace("city", "town").replace("  address = {", 'static removed = ["address.city"]; address = {'))
    said = t.troupe("reload", "--check", "--worker", f"node '{MAIN}' app.mjs", codes=(1,))
    expect(said, "address.city" in said and "map" in said)
    said = t.troupe("reload", codes=(1,))
    expect(said, "reads the field 'address.city'" in said)
    write("app.mjs", (CODE % "static version = 1;").replace('city: ""', 'city: "", post: { street: "" }'))
    t.troupe("reload")
    write("app.mjs", CODE % "static version = 1;")  # drops the object around the optional `box`
    said = t.troupe("reload", codes=(1,))
    expect(said, "reads the field 'address.post'" in said)


def map_ahead_of_code_holds_rows(t: Tables) -> None:
    t.troupe("map", "use", write("shop.sql", SHOP.replace("'city'", "'town'")), "--accept-fields")
    expect("the code has no town yet", is_held(t, "shop/1", "move", {"city": "Bergen", "zip": "1"}))
    expect("the column keeps its value", t.sql("SELECT city FROM shop") == "Oslo")


def upgrade_holds_rows(t: Tables) -> None:
    for sku in "b", "c":  # at the second start, the saved state is upgraded already
        t.stop("n1")
        start(t, MOVES_SKU)
        expect("sku has moved", is_held(t, "cart/1", "add", {"item": {"sku": sku}}) and skus(t) == ["a"])
    fixed = CART.replace("->>'sku'", "->'item'->>'sku'").replace("-- out", "-- optional: note\n-- out")
    t.troupe("map", "use", write("cart.sql", fixed), "--accept-fields")
    wait("the held rows are written", lambda: skus(t) == ["a", "b", "c"])


def main() -> None:
    if not (shutil.which("node") and os.path.exists(MAIN)):
        print("skipped: Node.js or the package for TypeScript is missing")
        sys.exit(77)
    with tables(sys.argv[1], "sqlite") as t:
        start(t, "static version = 1;")
        t.sql("CREATE TABLE line (n int PRIMARY KEY, sku text, note text)")
        t.sql("CREATE TABLE shop (id text PRIMARY KEY, city text, zip text, box text)")
        t.sql("INSERT INTO shop (id) VALUES ('1')")
        unchanged_code_writes_rows(t)
        reload_refuses_a_rename_without_a_version(t)
        map_ahead_of_code_holds_rows(t)
        upgrade_holds_rows(t)
        t.stop("n1")
        for kind in "cart", "shop":
            t.troupe("map", "drop", kind)
        expect("nothing of the maps is left", "$map." not in t.sql("SELECT name FROM troupe_kind_entry"))


main()
