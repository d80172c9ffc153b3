#!/usr/bin/env python3
"""Runs troupe-sim with kinds of a plug-in, and looks at what it says and at its exit code.

    kinds_command.py SOURCE TROUPE_SIM COUNTER_SO FAULTY_SO
"""
import os
import re
import subprocess
import sys
import tempfile

SOURCE, SIM, COUNTER, FAULTY = sys.argv[1:]
EXAMPLE = os.path.join(SOURCE, "apps/examples/counter")
COUNTER_CALLS = os.path.join(EXAMPLE, "counter.calls")


def simulate(kinds, calls, *options, seeds="1..5"):
    """The exit code, and what was printed."""
    done = subprocess.run([SIM, "--kinds", kinds, "--calls", calls, "--seeds", seeds, *options],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=300)
    return done.returncode, done.stdout


def expect(code, text, done):
    """text: a regular expression."""
    if done[0] != code or re.search(text, done[1], re.S) is None:
        sys.exit("expected exit code %d and '%s', got %d and:\n%s" % (code, text, *done))


def expect_found(text, tell, *words):
    """Expects that one of five seeds fails with the text. Returns its result, and tries no more."""
    for seed in "12345":
        done = tell(*words, seeds=seed)
        if done[0] not in (0, 1) or re.search(text, done[1], re.S):
            break
    expect(1, text, done)
    return done


def check_counter():
    expect(0, r"seed 1 +well.* incr_durable.*20 runs, 0 failed",
           simulate(COUNTER, COUNTER_CALLS, seeds="1..20"))
    # The checks that hold for all kinds notice when the cluster forgets or repeats.
    expect_found(r"has gone\s+back to", simulate, COUNTER, COUNTER_CALLS, "--mutant", "late-load")
    # With trails, the check of their records can notice this mutant first.
    expect_found(r"the same request id has another answer",
                 simulate, COUNTER, COUNTER_CALLS, "--mutant", "no-window",
                 "--trail", "off")


def check_faulty(work):
    path = os.path.join(work, "my calls")

    def simulate_calls(calls, *options, seeds="1..5"):
        with open(path, "w", encoding="utf-8") as file:
            file.write(calls)
        return simulate(FAULTY, path, *options, seeds=seeds)

    expect(0, r"5 runs, 0 failed", simulate_calls("9 faulty/{1..9} add {1..9}\n"
                                                     "1 faulty/{1..9} wipe\n"
                                                     "1 faulty/{1..9} hint 1"))
    # What comes late is no fault: reminders while the nodes are started again, and messages that
    # are refused for long.
    expect(0, r"10 runs, 0 failed",
           simulate_calls("1 faulty/{1..3} add_later {1..60000}", seeds="1..10"))
    expect(0, r"3 runs, 0 failed", simulate_calls("1 faulty/{1..2} add_far 30000", seeds="1..3"))
    # An attempt is lost, and another one's answer bears the same version.
    expect(0, r"1 runs, 0 failed",
           simulate_calls("1 faulty/{1..4} add_far 0", "--minutes", "4", seeds="46"))
    # The answers of nodes that stop are taken back, of an entity that has very many senders.
    expect(0, r"4 runs, 0 failed",
           simulate_calls("1 faulty/{1..200} add_far 0", seeds="28..31"))

    done = expect_found(r"faulty/a add_hasty \d -> OK .*what was not saved is lost.*"
                        r"FAILED: faulty/a: troupe_check says: the sum is \d+, not from",
                        simulate_calls, "1 faulty/a add_hasty {1..9}")
    # The command that is printed tells the same scenario.
    command = re.search(r"repeat it: (.*)", done[1]).group(1)
    again = subprocess.run(["sh", "-c", command], stdout=subprocess.PIPE, text=True, timeout=300)
    scenario = re.search(r"FAILED: faulty/a.*?\n", done[1]).group(0)
    expect(1, re.escape(scenario), (again.returncode, again.stdout))

    expect_found(r"it is not what it was before all nodes were stopped", simulate_calls,
                 "5 faulty/{1..9} add 1\n1 faulty/{1..9} add_unsaid 1\n1 faulty/x wipe")
    expect_found(r"troupe_check says", simulate_calls, "1 faulty/{1..9} add_twice 1")
    expect(1, r"add_brittle is answered INTERNAL: faulty/a crashed: \*sum < BRITTLE_FROM",
           simulate_calls("1 faulty/a add_brittle {1..9}"))
    expect_found(r"It went well when it was told again", simulate_calls, "1 faulty/a add_moody 1")
    expect(1, r"seed 3 .*the method add_wild of faulty/a has ended the process.*--seeds 3\n",
           simulate_calls("1 faulty/a add_wild 1", seeds="3"))
    expect(1, r"the method add_loop of faulty/a has not returned for 10 s",
           simulate_calls("1 faulty/a add_loop 1"))
    expect(1, r"messages without end, at last in the method add_endless of faulty/a\.",
           simulate_calls("1 faulty/a add_endless 0", seeds="1"))
    expect(2, r"my calls:2: kind faulty has no method 'ad'; did you mean 'add'\?",
           simulate_calls("1 faulty/a add 1\n1 faulty/a ad 1"))


def check_options():
    expect(2, r"there is no file 'nothing.so'", simulate("nothing.so", COUNTER_CALLS))
    expect(2, r"nothing.calls: No such file", simulate(COUNTER, "nothing.calls"))
    expect(2, r"at most 60 with --kinds", simulate(COUNTER, COUNTER_CALLS, "--minutes", "61"))
    expect(0, r"2 runs, 0 failed",
           simulate(COUNTER, COUNTER_CALLS, "--guardian", "off", seeds="1..2"))
    done = subprocess.run([SIM, "--kinds", COUNTER], stderr=subprocess.PIPE, text=True)
    expect(2, r"--kinds and --calls must be used together", (done.returncode, done.stderr))


def main():
    check_options()
    check_counter()
    with tempfile.TemporaryDirectory() as work:
        check_faulty(work)


if __name__ == "__main__":
    main()
