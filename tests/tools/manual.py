#!/usr/bin/env python3
"""The man pages and completions that a build makes: they know each command and each option that --help names, and
man, groff and the shells have nothing to say against them. If a shell is missing, the rest is checked and the test counts as skipped.

    manual.py BUILD
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

BUILD = sys.argv[1]
HERE = os.path.dirname(os.path.abspath(__file__))
MANUAL = os.path.join(BUILD, "manual")
PAGES = {"troupe": "troupe.1", "troupe-node": "troupe-node.8"}
VALUES = {"troupe call --ack ": {"memory", "replica", "durable"}, "troupe cert ": {"ca", "node", "client", "revoke"},
          "troupe --json call --ac": {"--ack"}, "troupe-node --log-level ": {"debug", "info", "warn", "error"}}


def run(*words, **more):
    env = dict(os.environ, ASAN_OPTIONS="detect_leaks=0", LC_ALL="C.UTF-8", TERM="xterm")
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          check=False, env=env, timeout=60, **more)
    if done.returncode != 0 or done.stderr:
        sys.exit("%s: %s" % (" ".join(words)[:200], done.stderr))
    return done.stdout


def help_of(*words):
    return run(os.path.join(BUILD, "bin", words[0]), *words[1:], "--help")


def options_in(text):
    return set(re.findall(r"^  (--[a-z][a-z-]*)", text, re.M))


def expected():
    """What has to be offered at the end of which line."""
    lines = {**VALUES, "troupe ": set(re.findall(r"^  ([a-z][a-z-]*) +\w", help_of("troupe"), re.M))}
    for command in lines["troupe "]:
        lines["troupe %s --" % command] = options_in(help_of("troupe", command))
    lines["troupe-node --"] = options_in(help_of("troupe-node")) | {"--print-config", "--version"}
    lines["troupe-node migrate --"] = {"--store", "--dry-run"}
    lines["troupe-node copy --"] = options_in(help_of("troupe-node", "copy"))
    return lines


def fish(lines):
    files = [os.path.join(MANUAL, name) for name in ("troupe.fish", "troupe-node.fish")]
    script = "".join("source %s\n" % file for file in files)
    script += "".join("complete -C '%s' | string replace -r '\\t.*' ''\necho .\n" % line for line in lines)
    return run("fish", "--no-config", "-c", script)


def bash(lines):
    return run("bash", HERE + "/completions.bash", MANUAL, *lines)


def zsh(lines):
    return run("zsh", "-f", HERE + "/completions.zsh", MANUAL, *lines)


def check_shell(ask, lines):
    answers = [part.split() for part in re.split(r"^\.$", ask(list(lines)), flags=re.M)]
    if len(answers) != len(lines) + 1:
        sys.exit("%s: %d answers to %d lines" % (ask.__name__, len(answers) - 1, len(lines)))
    for (line, words), offered in zip(lines.items(), answers):
        missing = words - {word.rstrip("=") for word in offered}
        if missing:
            sys.exit("%s does not complete '%s' by %s, but by %s" % (ask.__name__, line, sorted(missing), offered))


def check_page(path):
    """man's own look at its warnings, and groff's at all of them."""
    run("groff", "-ww", "-Kutf8", "-man", "-Tutf8", path)
    return re.sub(r"\s+", " ", run("man", "--warnings", "--no-hyphenation", "-l", path))


def check_groups():
    """Each command is in one group of --help, and in the same group in the man page and in zsh."""
    text = help_of("troupe")
    groups = [(title, re.findall(r"^  (\S+)", rows, re.M)) for title, rows in re.findall(r"^(\w.*):\n((?:  .*\n)+)", text, re.M)]
    if len(groups) < 2 or sorted(name for _, names in groups for name in names) != sorted(set(re.findall(r"^  (\S+)", text, re.M))):
        sys.exit("--help does not list each command in exactly one group: %s" % groups)
    page = Path(MANUAL, "troupe.1").read_text(encoding="utf-8").replace("\\-", "-")
    in_page = [(title, re.findall(r'^\.SS "troupe (\S+)', body, re.M))
               for title, body in re.findall(r"\.SH COMMANDS: (.*?)\n(.*?)(?=\n\.SH)", page, re.S)]
    if in_page != [(title.upper(), names) for title, names in groups]:
        sys.exit("the groups of the man page differ from --help: %s" % in_page)
    script = Path(MANUAL, "_troupe").read_text(encoding="utf-8")
    in_zsh = [(title, re.findall(r"'([a-z-]+):", rows))
              for rows, title in re.findall(r"commands=\((.*?)_describe -t \S+ '(.*?)'", script, re.S)]
    if in_zsh != groups:
        sys.exit("the groups of the zsh completion differ from --help: %s" % in_zsh)


def check():
    check_groups()
    lines = expected()
    pages = {name: check_page(os.path.join(MANUAL, name)) for name in os.listdir(MANUAL) if re.search(r"\.[1-8]$", name)}
    for line, words in lines.items():
        missing = [word for word in words if word not in pages[PAGES[line.split()[0]]]]
        if missing:
            sys.exit("the man page lacks %s, which complete '%s'" % (missing, line))
    here = [ask for ask in (bash, zsh, fish) if shutil.which(ask.__name__)]
    for ask in here:
        check_shell(ask, lines)
    if len(here) < 3:
        print("skipped: bash, zsh or fish is missing (tools/setup --for ci)")
        sys.exit(77)
    print("%d pages; %d lines completed by %s" % (len(pages), len(lines), ", ".join(ask.__name__ for ask in here)))


with tempfile.TemporaryDirectory() as home:
    os.environ["HOME"] = home  # where shells leave what they remember
    check()
