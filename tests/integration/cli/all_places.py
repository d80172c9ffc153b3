"""Every place there is becomes a venue, all are persisted by a clean stop, and after a restart each one is read back and
compared with the file: names with quotes, apostrophes and any script, through the client, the node, the store and back.

    all_places.py TROUPE_NODE GIGBOOK_SO TROUPE PLACES_TO_CALLS PLACES.tsv.gz
"""

import gzip
import json
import os
import subprocess
import sys
import tempfile

from node_launcher import Node

NODE, KINDS, TROUPE, TO_CALLS, PLACES = sys.argv[1:6]
STOP_S = 120


def load(address, directory, calls, replies=None):
    path = os.path.join(directory, "calls")
    with open(path, "wb") as f:
        f.write(calls)
    extra = ["--replies", replies] if replies else []
    subprocess.run([TROUPE, "load", "--node", address, "--timeout", "120s", *extra, path], check=True)


def main():
    with gzip.open(PLACES, "rt", encoding="utf-8") as f:
        next(f)
        names = {row[0]: row[1] for row in (line.rstrip("\n").split("\t") for line in f)}
    with tempfile.TemporaryDirectory() as directory:
        with Node(NODE, "--kinds", KINDS, name="all", folder=directory) as node:
            address = node.wait_ready()
            load(address, directory, subprocess.run([TO_CALLS, PLACES], check=True, stdout=subprocess.PIPE).stdout)
            node.stop(STOP_S)
        with Node(NODE, "--kinds", KINDS, name="all", folder=directory) as node:
            address = node.wait_ready()
            ids = list(names)
            gets = "".join(json.dumps({"entity": f"venue/{i}", "method": "$get"}) + "\n" for i in ids)
            replies = os.path.join(directory, "replies")
            load(address, directory, gets.encode(), replies)
            seen = 0
            with open(replies, encoding="utf-8") as f:
                for line in f:
                    reply = json.loads(line)
                    place = reply["reply"]["place"]["name"]
                    expected = names[ids[reply["line"] - 1]]
                    if place != expected:
                        sys.exit(f"venue/{ids[reply['line'] - 1]} is {place!r}, not {expected!r}")
                    seen += 1
            if seen != len(names):
                sys.exit(f"{seen} of {len(names)} places are there")
            node.stop(STOP_S)
            print(f"{seen} places, written, persisted, read back")


main()
