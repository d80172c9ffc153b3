#!/usr/bin/env python3
"""Installs Troupe into a directory, moves that elsewhere, and builds and runs against it what others
write with a compiler and pkg-config alone: the kind of docs/guides/c-plugins.md, an example, loaded by the installed
node, its test, and the program of docs/reference/c-client.md.

    installed.py SOURCE BUILD [COMPILER OPTION]...
"""
import os
import re
import shlex
import shutil
import sys
import tempfile

from installed_tree import environment, fail, install, run, running_node

SOURCE, BUILD, OPTIONS = sys.argv[1], sys.argv[2], sys.argv[3:]


def build_client(work, env):
    """The program of docs/reference/c-client.md, built by the command there. It uses the messages of the counter."""
    with open(os.path.join(SOURCE, "docs/reference/c-client.md"), encoding="utf-8") as file:
        page = file.read()
    command = re.search(r"^(cc -o client .*\n.*-rpath.*)$", page, re.M).group(1)
    with open(os.path.join(work, "client.c"), "w", encoding="utf-8") as file:
        file.write(re.search(r"^```c client\.c\n(.*?)^```$", page, re.M | re.S).group(1))
    run("sh", "-ec", command + " -Wall -Wextra -Werror " + shlex.join(OPTIONS), cwd=work, env=env)
    return os.path.join(work, "client")


def build_counter(work, env, prefix):
    """The example that is installed, by the commands of docs/install.md for a kind."""
    with open(os.path.join(SOURCE, "docs/install.md"), encoding="utf-8") as file:
        commands = re.search(r"^protoc-c .*\n(?:[^`\n].*\n)+", file.read(), re.M).group(0)
    for name in ("counter.proto", "counter.c"):
        shutil.copy(os.path.join(prefix, "share/troupe/examples/counter", name), work)
    commands = commands.replace("chat_room", "counter").rstrip() + " " + shlex.join(OPTIONS)
    run("sh", "-ec", commands, cwd=work, env=env)
    return os.path.join(work, "counter.so")


def run_test_of_counter(work, env):
    """The test of docs/reference/c-testing.md, built by the command of docs/install.md, and run from another folder."""
    with open(os.path.join(SOURCE, "docs/install.md"), encoding="utf-8") as file:
        command = re.search(r"^(cc .*troupe-test.*)$", file.read(), re.M).group(1)
    with open(os.path.join(SOURCE, "docs/reference/c-testing.md"), encoding="utf-8") as file:
        source = "".join(re.findall(r"^```c test_counter\.c\n(.*?)^```$", file.read(), re.M | re.S))
    with open(os.path.join(work, "test_counter.c"), "w", encoding="utf-8") as file:
        file.write(source)
    run("sh", "-ec", command.replace("chat_room", "counter") + " " + shlex.join(OPTIONS), cwd=work, env=env)
    run(os.path.join(work, "test_counter"), cwd="/", env=env)


def files_below(top):
    return {os.path.relpath(os.path.join(folder, name), top) for folder, _, names in os.walk(top) for name in names}


def files_of(component, work):
    """What the component installs."""
    prefix = os.path.join(work, component)
    run("cmake", "--install", BUILD, "--component", component, "--prefix", prefix)
    return files_below(prefix)


def check_components(prefix, work):
    """Each file belongs to one of the two, and a machine that runs nodes gets nothing else."""
    runtime, dev = files_of("runtime", work), files_of("dev", work)
    every = files_below(prefix)
    if runtime & dev or runtime | dev != every:
        fail("in both or in no component: %s" % sorted((runtime & dev) | (every - runtime - dev)))
    if not {"bin/troupe-node", "bin/troupe"} < runtime or any(name.endswith((".h", ".cmake", ".md")) for name in runtime):
        fail("the component runtime has %s" % sorted(runtime))


def check_manual(prefix):
    """The installed manual keeps its directories, so that links between pages work."""
    missing = files_below(os.path.join(SOURCE, "docs")) - files_below(os.path.join(prefix, "share/doc/troupe"))
    if missing:
        fail("missing from the installed manual: %s" % sorted(missing))


def main():
    with tempfile.TemporaryDirectory() as work:
        prefix = install(BUILD, work)
        env = environment(prefix)
        check_components(prefix, work)
        check_manual(prefix)
        run(sys.executable, os.path.join(SOURCE, "tests/unit/apps/examples/kinds_doc.py"), SOURCE, prefix, *OPTIONS)
        # gigbook.so is found by its name, as it is installed.
        with running_node(prefix, build_counter(work, env, prefix) + ",gigbook.so", work) as address:
            env["TROUPE_NODE"] = address
            run("troupe", "call", "venue/42", "create", '{"name": "Hall", "country": "FR"}', env=env)
            client = build_client(work, env)
            said = [run(client, env=env), run(client, env=env)]
            if said != ["5\n", "10\n"]:
                fail("the client says %r" % said)
            said = run("troupe", "call", "counter/7", "incr", env=env)
            if "11" not in said:
                fail("the command says %r" % said)
        run_test_of_counter(work, env)
    print("installed, moved, built against, run")


main()
