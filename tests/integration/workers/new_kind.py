#!/usr/bin/env python3
"""Does what an author does first, with an installed Troupe that was moved: `troupe new-kind`, then the
commands of the README that it writes. The kind has to build without a warning, pass its test, and answer
in a node. So has a project in C++ without any C of its own. The examples that are installed build, and a
kind also builds against a Troupe that is not installed.

    new_kind.py BUILD [COMPILER OPTION]...
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile

from installed_tree import environment, fail, install, run, running_node

BUILD, OPTIONS = sys.argv[1], " ".join(sys.argv[2:])

CPP_PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(others LANGUAGES CXX)
enable_testing()
find_package(Troupe 0.2 REQUIRED)
add_executable(app app.cc)
target_link_libraries(app PRIVATE Troupe::client)
troupe_add_kind(light PROTO light.proto SOURCES light.cc TEST test_light.cc)
"""
CPP_APP = """
#include <cstdio>
#include <troupe/client.h>
int main() { std::puts(troupe_status_name(TROUPE_OK)); }
"""
CPP_PROTO = 'syntax = "proto3"; package light; message State { bool on = 1; } message Switch { }'
CPP_KIND = """
#include <troupe/entity.h>
#include "light.pb-c.h"

static troupe_outcome flip(troupe_ctx *ctx, void *state, const void *)
{
    auto *light = static_cast<Light__State *>(state);
    light->on = !light->on;
    troupe_reply_message(ctx, &light->base);
    return TROUPE_DIRTY;
}

static const troupe_method methods[] = {
    {"flip", &light__switch__descriptor, &light__state__descriptor, 0, flip},
};
static const troupe_kind light = [] {
    troupe_kind kind = {};
    kind.name = "light";
    kind.methods = methods;
    kind.methods_n = 1;
    kind.state = &light__state__descriptor;
    kind.state_is_message = true;
    return kind;
}();
TROUPE_PLUGIN("light", "1", &light)
"""
CPP_TEST = """
#include <cassert>
#include <troupe/test.h>

int main()
{
    world *w = world_open(troupe_plugin());
    assert(world_call(w, "light/1", "flip", nullptr) == TROUPE_OK);
    assert(w->outcome == TROUPE_DIRTY);
    world_close(w);
}
"""


def quietly(words, **more):
    """Runs a build; it may not warn."""
    said = run(*words, stderr=subprocess.STDOUT, **more)
    if "warning" in said.lower():
        fail("warnings from %s: %s" % (" ".join(words), said))


def build(folder, env):
    quietly(["cmake", "-G", "Ninja", "-B", "build"], cwd=folder, env=env)
    quietly(["cmake", "--build", "build"], cwd=folder, env=env)


def build_and_test(folder, env):
    build(folder, env)
    said = run("ctest", "--test-dir", "build", "--output-on-failure", cwd=folder, env=env)
    if not re.search(r"100% tests passed out of 1\b", said):
        fail("ctest says %r" % said)


def readme_calls(folder):
    """The calls that the README shows, as words for the shell."""
    with open(os.path.join(folder, "README.md"), encoding="utf-8") as file:
        return re.findall(r"^    (troupe call .*)$", file.read(), re.M)


def refused(env, work, *words):
    done = subprocess.run(["troupe", "new-kind", *words], cwd=work, env=env, text=True, stderr=subprocess.PIPE,
                          stdin=subprocess.DEVNULL, check=False)
    if done.returncode != 2:
        fail("new-kind %s ended with %d" % (" ".join(words), done.returncode))
    return done.stderr


def write_cpp(folder):
    os.mkdir(folder)
    for name, text in (("CMakeLists.txt", CPP_PROJECT), ("app.cc", CPP_APP), ("light.proto", CPP_PROTO),
                       ("light.cc", CPP_KIND), ("test_light.cc", CPP_TEST)):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)


def main():
    with tempfile.TemporaryDirectory() as work:
        prefix = install(BUILD, work)
        env = environment(prefix)
        env.update(CFLAGS=OPTIONS, CXXFLAGS=OPTIONS, LDFLAGS=OPTIONS)
        run("troupe", "new-kind", "chat_room", cwd=work, env=env)
        if "how about tea_room?" not in refused(env, work, "Tea-Room"):
            fail("a bad name is not explained")
        if "not an empty directory" not in refused(env, work, "chat_room"):
            fail("a folder that is there is not explained")
        room, others = os.path.join(work, "chat_room"), os.path.join(work, "others")
        build_and_test(room, env)
        write_cpp(others)
        build_and_test(others, env)
        build(os.path.join(prefix, "share/troupe/examples"), env)
        if run(os.path.join(others, "build", "app"), env=env) != "OK\n":
            fail("the client of the project in C++ does not work")
        kinds = os.path.join(room, "build", "chat_room.so") + "," + os.path.join(others, "build", "light.so")
        with running_node(prefix, kinds, work, "--listen", f"ipc://{work}/node.sock") as address:
            env["TROUPE_NODE"] = address
            calls = readme_calls(room)
            said = [run("sh", "-ec", call, env=env) for call in calls]
            if len(said) != 2 or "hello" not in said[1]:
                fail("%s say %r" % (calls, said))
            if "true" not in run("troupe", "call", "light/1", "flip", env=env):
                fail("the light stays off")
        shutil.rmtree(os.path.join(room, "build"))
        shutil.rmtree(prefix)
        build_and_test(room, dict(env, PATH=os.path.join(BUILD, "bin") + os.pathsep + os.environ["PATH"]))
    print("a new kind builds, passes its test, and answers")


main()
