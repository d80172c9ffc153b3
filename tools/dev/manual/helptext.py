"""What --help says, taken apart: the one source of the man pages and of what shells complete."""
import os
import re
import subprocess
from dataclasses import dataclass, field

# "  --name VALUE   text", "  --name[=VALUE]   text"; what is too long for its column has a line of its own.
OPTION = re.compile(r"^  --([a-z][a-z-]*)(?:(\[=[A-Z]+\]| [A-Z][A-Z:=]*(?:,\.\.\.)?| [a-z]+(?:\|[a-z]+)+)(?=\s|$))?\s*(.*)$")
COMMAND = re.compile(r"^  ([a-z][a-z-]*) +(.*)$")
FLAG = re.compile(r"--([a-z][a-z-]*)")


@dataclass
class Option:
    name: str
    value: str  # "", "FILE", "a|b|c"; "[=TIME]" if it may be left out
    text: str

    def choices(self):
        return self.value.split("|") if "|" in self.value else []


@dataclass
class Command:
    name: str  # "" for that of the program itself
    arguments: str
    summary: str = ""
    before: list = field(default_factory=list)  # the lines before the options …
    after: list = field(default_factory=list)  # … and after them
    options: list = field(default_factory=list)
    group: str = ""  # the heading in `troupe --help`

    def words(self):
        """What its first argument may be, if that is one of a few words: `ca` and so on of `troupe cert`."""
        first = re.sub(r"\[OPTION\]\.\.\. |^--\S+ (?=\w)", "", self.arguments).strip("[]").split(" ")[0]
        return first.split("|") if re.fullmatch(r"[a-z]+(\|[a-z]+)*", first) else []

    def takes_files(self):
        return "FILE" in self.arguments


def by_group(commands: list[Command]) -> dict[str, list[Command]]:
    """Returns the commands under each heading, in the order of the help."""
    groups: dict[str, list[Command]] = {}
    for command in commands:
        groups.setdefault(command.group, []).append(command)
    return groups


def ask(program, *words):
    """The output of a program that may have been built with sanitizers."""
    env = dict(os.environ, ASAN_OPTIONS="detect_leaks=0", COLUMNS="100")
    return subprocess.run([program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=env, text=True,
                          check=True).stdout.splitlines()


def parse_option(line):
    name, value, text = OPTION.match(line).groups()
    return Option(name, (value or "").strip(), text.strip())


def read_options(lines, command):
    """Puts each line to an option, or to the text before or after them."""
    part = command.before
    for line in lines:
        if OPTION.match(line):
            command.options.append(parse_option(line))
            part = command.after
        elif command.options and part is command.after and not command.after and line.startswith(" " * 8):
            option = command.options[-1]
            option.text = (option.text + " " + line.strip()).strip()
        elif line != "Options:":
            part.append(line)


def read_command(program, name, summary):
    usage, *lines = ask(program, name, "--help")
    command = Command(name, re.sub(r"^Usage: \S+ \S+ ?", "", usage).strip(), summary)
    read_options(lines, command)
    return command


def read_troupe(program):
    """The program itself, with the options that may stand before a command; and its commands."""
    usage, *lines = ask(program, "--help")
    whole = Command("", usage.removeprefix("Usage: troupe").strip())
    commands: list[Command] = []
    for paragraph in "\n".join(lines).strip().split("\n\n"):
        title, *rest = paragraph.split("\n")
        rows = [row for line in rest if (row := COMMAND.match(line))]
        if not rows:
            whole.before += [title, *rest, ""]
        for row in rows:
            commands.append(read_command(program, *row.groups()))
            commands[-1].group = title.removesuffix(":")
    asking = next(c for c in commands if c.name == "get")  # it has no options of its own
    whole.options = asking.options + [Option("version", "", "show the version")]
    return whole, commands


def read_map(program, command):
    """The commands of `troupe map`, each of which has a help of its own."""
    commands = []
    for word in command.words():
        usage, *lines = ask(program, "map", word, "--help")
        commands.append(Command("map " + word, usage.removeprefix("Usage: troupe map " + word).strip()))
        read_options(lines, commands[-1])
    return commands


def read_node(program):
    """troupe-node, and its commands. Those with [options] take all settings; the others have a help of their own. Some
    flags stand only in the lines of usage, at the top."""
    node, commands = Command("", ""), []
    read_options(ask(program, "--help"), node)
    settings = list(node.options)
    for line in node.before:
        row = re.match(r"^  troupe-node ([a-z][a-z-]*)\b.*?(?: {2,}(.*))?$", line)
        if row and "[options]" not in line:
            commands.append(read_command(program, *row.groups()))
            continue
        command = Command(row.group(1), "", row.group(2) or "", options=list(settings)) if row else node
        if row:
            commands.append(command)
        known = {option.name for option in command.options}
        command.options += [Option(name, "", "") for name in FLAG.findall(line) if name not in known]
    return node, commands
