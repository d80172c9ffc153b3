"""The column types of the property test, with generators for their values."""
import json
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

Generator = Callable[[Random], str]


def quote(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


@dataclass(frozen=True)
class ColumnType:
    sql: str
    field: str  # the annotation in the kind
    ordinary: Generator  # values that Troupe must accept
    unusual: tuple[str, ...] = ()  # SQL expressions that Troupe must either preserve or refuse
    wider: ColumnType | None = None  # the type after a migration
    literal: Callable[[str], str] = quote


def digits(r: Random, count: int) -> str:
    """Return a decimal point and `count` digits, of which the last is not 0."""
    return "." + "".join(r.choices("0123456789", k=count - 1)) + r.choice("123456789") if count else ""


def number(whole: int, fraction: int = 0) -> Generator:
    return lambda r: r.choice(["", "-"]) + str(r.randrange(10 ** (whole - 1), 10 ** whole)) + digits(r, fraction)


def text(length: int) -> Generator:
    return lambda r: "".join(r.choices("abZ07 '\"\\%$;,{\n\té中🎸", k=length - 1)) + "x"


def day(r: Random) -> str:
    return f"{r.randint(1900, 2200)}-{r.randint(1, 12):02}-{r.randint(1, 28):02}"


def clock(fraction: int) -> Generator:
    return lambda r: f"{r.randrange(24):02}:{r.randrange(60):02}:{r.randrange(60):02}{digits(r, fraction)}"


def moment(fraction: int) -> Generator:
    return lambda r: f"{day(r)} {clock(fraction)(r)}"


def document(separators: tuple[str, str]) -> Generator:
    return lambda r: json.dumps({"a": [r.randrange(10 ** 6), None, True, {}], "b": text(4)(r)}, separators=separators, ensure_ascii=False)


def flag(r: Random) -> str:
    return r.choice("01")


def identifier(r: Random) -> str:
    return str(uuid.UUID(int=r.getrandbits(128)))


def binary(r: Random) -> str:
    return r.randbytes(r.randint(1, 70)).hex()


def quoted(*texts: str) -> tuple[str, ...]:
    return tuple(map(quote, texts))


TEXTS = quoted("", " ", "null", "007", "[1, 2]", "e\u0301 ")
DOCUMENTS = quoted("null", "[0.12345678901234567891]", "[123456789012345678901234567890]", "[1.50]", "[1e2]", '"null"', "7",
                   '{"b": 1,  "a": 2}', '{"a": 1, "a": 2}', '{"$date": "x"}')
TIMES = quoted("infinity", "-infinity", "0044-03-15 BC", "12000-01-01", "0001-01-01")
FLOATS = quoted("NaN", "Infinity", "-0", "1e-30", "0.30000000000000004", "1e22")
INTEGERS = quoted("0", "9007199254740993", "9223372036854775807", "-9223372036854775808")
NUMERICS = quoted("NaN", "1.500", "0.00", "103.333333333333333333", "12345678901234567891")

POSTGRES = [
    ColumnType("varchar(8)", "str", text(8), TEXTS, ColumnType("text", "str", text(30), TEXTS)),
    ColumnType("char(8)", "str", text(5), TEXTS),
    ColumnType("integer", "int", number(9), ("0",), ColumnType("bigint", "int", number(15), INTEGERS)),
    ColumnType("bigint", "int", number(15), INTEGERS),
    ColumnType("numeric", "int", number(9), (*NUMERICS, "2.0")),
    ColumnType("numeric(10,2)", "float", number(4, 2), ("'NaN'",), ColumnType("numeric(14,6)", "float", number(4, 6))),
    ColumnType("numeric(10,2)", "Decimal", number(8, 2), ("'NaN'",), ColumnType("numeric(40,20)", "Decimal", number(8, 20))),
    ColumnType("numeric", "float", number(4, 3), NUMERICS),
    ColumnType("numeric", "Decimal", number(25, 12), NUMERICS),
    ColumnType("double precision", "float", number(3, 14), FLOATS),
    ColumnType("real", "float", number(2, 2), FLOATS),
    ColumnType("boolean", "bool", flag),
    ColumnType("timestamptz(0)", "datetime", moment(0), TIMES, ColumnType("timestamptz", "datetime", moment(6), TIMES)),
    ColumnType("timestamp(3)", "datetime", moment(3), TIMES, ColumnType("timestamp", "datetime", moment(6), TIMES)),
    ColumnType("date", "date", day, TIMES),
    ColumnType("time(0)", "time", clock(0), ("'24:00'",), ColumnType("time", "time", clock(6))),
    ColumnType("interval", "timedelta", number(4, 3), quoted("1 mon", "36 hours", "1 day -1 hour", "0")),
    ColumnType("uuid", "UUID", identifier),
    ColumnType("bytea", "bytes", binary, ("''",), literal=lambda value: f"'\\x{value}'"),
    ColumnType("jsonb", "Any", document((", ", ": ")), DOCUMENTS),
    ColumnType("json", "Any", document((", ", ": ")), DOCUMENTS),
    ColumnType("integer[]", "list[int]", lambda r: str(r.sample(range(99), 3)), quoted("{}", "{1,NULL}", "[0:1]={1,2}", "{{1},{2}}"),
               literal=lambda value: "ARRAY" + value),
]

SQLITE = [
    ColumnType("TEXT", "str", text(12), (*TEXTS, "x'6162'", "'a' || char(0) || 'b'", "CAST(x'ff' AS TEXT)")),
    ColumnType("TEXT COLLATE NOCASE", "str", lambda r: r.choice(["ab", "AB", "Ab"]), TEXTS),
    ColumnType("INTEGER", "int", number(15), (*INTEGERS, "1.5", "''", "'12a'", "1e19")),
    ColumnType("INTEGER", "float", number(4), INTEGERS, ColumnType("REAL", "float", number(4, 3))),
    ColumnType("REAL", "float", number(3, 6), ("9e999", "0.1 + 0.2", "1e-300", "1e22", "'NaN'", "'many'")),
    ColumnType("NUMERIC", "float", number(4, 2), (*INTEGERS, "0.1 + 0.2", "10 / 3.0")),
    ColumnType("NUMERIC", "Decimal", number(8, 2), NUMERICS, ColumnType("TEXT", "Decimal", number(25, 12))),
    ColumnType("TEXT", "Decimal", number(25, 12), (*NUMERICS, *quoted("1e3", "+1", "007", ".5"))),
    ColumnType("BOOLEAN", "bool", flag, ("2", "-1", "'t'", "'f'")),
    ColumnType("DATETIME", "datetime", moment(3), quoted("2030-01-01 10:00:00.123456", "2030-01-01 10:00+02:00", "never", "2030-02-31")),
    ColumnType("DATE", "date", day, quoted("2030-01-01 10:00", "", "0000-00-00")),
    ColumnType("TEXT", "time", clock(6), quoted("18:00", "18:00:00.5", "24:00:00")),
    ColumnType("TEXT", "UUID", identifier, quoted("7F3B2F6E-58A1-4C1E-9F0A-0D6B1F1F2C11", "")),
    ColumnType("BLOB", "bytes", binary, ("x''", "'text'", "7"), literal=lambda value: f"x'{value}'"),
    ColumnType("JSON", "Any", document((",", ":")), (*DOCUMENTS, "'{'")),
]
