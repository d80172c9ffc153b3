#!/usr/bin/env python3
"""gigbook's kinds trust every caller who is no person, so its ACL must keep most of those from writing.

    gigbook_acl.py SOURCE BUILD
"""
import os
import subprocess
import sys
import tempfile

SOURCE, BUILD = map(os.path.abspath, sys.argv[1:3])
CALLERS = {"jwt:ann": True, "office": True, "report": False, "login.server": False, "uid:1000": False}

with tempfile.NamedTemporaryFile("w", encoding="utf-8") as acl:
    with open(os.path.join(SOURCE, "apps", "gigbook", "acl"), encoding="utf-8") as file:
        print(file.read(), "bind write office", "bind view report", "bind login login.server", sep="\n", file=acl, flush=True)
    for caller, may in CALLERS.items():
        for call in ("venue/1 book", "venue/1 pay", "venue/1 cancel", "user/bob follow", "user/bob unfollow"):
            check = [os.path.join(BUILD, "bin", "troupe"), "acl", "check", "--acl", acl.name, caller, *call.split()]
            said = subprocess.run(check, text=True, capture_output=True, check=False)
            if "roles of" not in said.stdout or said.stdout.startswith("allowed") != may:
                sys.exit("%s, %s: %s%s" % (caller, call, said.stdout, said.stderr))
