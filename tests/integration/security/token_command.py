#!/usr/bin/env python3
"""troupe token key, sign, check and withdraw, in a folder of their own and without a node.

    token_command.py TROUPE
"""
import base64
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

TROUPE = os.path.abspath(sys.argv.pop(1))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("TROUPE_")}


def claims_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


class TokenCommand(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.token("key")

    def token(self, *words, code=0, says="", stdin="", env=None):
        """Run the command, and return its stdout."""
        done = subprocess.run([TROUPE, "token", *words], cwd=self.folder, input=stdin, capture_output=True, encoding="utf-8",
                              env=ENVIRONMENT | (env or {}), timeout=60, check=False)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(says, done.stdout + done.stderr)
        self.assertNotIn("eyJ", done.stderr)
        return done.stdout

    def ids(self):
        return [key["kid"] for key in json.loads((self.folder / "jwks.json").read_text())["keys"]]

    def test_a_token_says_what_was_asked_for(self):
        self.assertEqual((self.folder / "jwt.key").stat().st_mode & 0o777, 0o600)
        token = self.token("sign", "--for", "zoë", "--role", "fan", "--role=read", "--valid", "7d", "--claim", 'plan={"a":=1}',
                           "--claim", "seats:=[2]", "--claim", "note=--role")
        claims = claims_of(token)
        self.assertEqual(claims.pop("exp") - claims.pop("iat"), 7 * 86400)
        self.assertEqual(claims, {"iss": "troupe", "aud": "troupe", "sub": "zoë", "roles": ["fan", "read"], "plan": '{"a":=1}',
                                  "seats": [2], "note": "--role"})
        who = json.loads(self.token("check", "--json", "--claims", "seats", stdin=token))
        self.assertGreater(who.pop("expires_in_ms"), 6 * 86400_000)
        self.assertEqual(who, {"name": "zoë", "roles": ["fan", "read"], "claims": {"seats": [2]}, "key": self.ids()[0]})
        (self.folder / "copied").write_bytes(b"\xef\xbb\xbfauthorization: Bearer " + token.strip().encode() + b" \r\n\r\n")
        self.token("check", "copied", says="name     zoë\nroles    fan, read\n")

    def test_check_says_why_not(self):
        token = self.token("sign", "--for", "ann", "--audience", "shop", "--role", "fan")
        self.token("check", stdin=token, code=1, says='another audience, "shop"')
        self.token("check", "--json", stdin=token[:-9], code=1, says='{"refused":"the token\'s signature is truncated')
        self.token("check", token.strip(), code=2, says="pipe it in")
        self.token("check", stdin="troupe_0123", code=1, says="not a JWT")
        self.token("check", "--keys", "jwt.key", stdin=token, code=1, says="it is private")
        (self.folder / "node.conf").write_text("jwt-keys = jwks.json\njwt-issuer = troupe\njwt-audience = till, shop\n")
        self.token("check", stdin=token, env={"TROUPE_CONFIG": "node.conf"}, says="name     ann\nroles    -\n")

    def test_keys_are_rotated_and_withdrawn(self):
        early = self.token("sign", "--for", "ann")
        self.token("key", "--alg", "RS256", says="troupe token withdraw " + self.ids()[0])
        first, second = self.ids()
        late = self.token("sign", "--for", "ann")
        self.token("check", stdin=early, says=first)
        self.token("check", stdin=self.token("sign", "--for", "ann", "--key", f"jwt-{first}.key"), says=first)
        self.token("withdraw", code=2, says=second + " (current signing key)")
        self.token("withdraw", "other", code=1, says='has no key "other"')
        self.token("withdraw", first)
        self.token("check", stdin=early, code=1, says="is not in jwt-keys")
        self.token("check", stdin=late, says=second)
        self.token("withdraw", second, says="create a new one")
        self.token("check", stdin=late, code=1, says="is not in jwt-keys")

    def test_commands_at_once_lose_no_key(self):
        commands = [subprocess.Popen([TROUPE, "token", "key", "--dir", self.folder], stdout=subprocess.DEVNULL) for _ in range(4)]
        self.assertEqual([command.wait(60) for command in commands], [0] * 4)
        self.assertEqual(len(self.ids()), 5)
        self.assertEqual(len(list(self.folder.glob("*.key"))), 5)

    def test_files_of_others_stay(self):
        self.token("key", "--dir", "new")
        for name, says in ("jwt.key", "move it first"), ("jwks.json", "is PEM"):
            (self.folder / "new" / name).write_text("-----BEGIN")
            self.token("key", "--dir", "new", code=1, says=says)
            self.assertEqual((self.folder / "new" / name).read_text(), "-----BEGIN")

    def test_a_server_gets_a_token_to_impersonate(self):
        self.token("create", "--role", "impersonate", "--for", "shop")
        self.assertIn("bind impersonate shop\n", (self.folder / "acl").read_text())

    def test_mistakes_are_named(self):
        for words, says in [
            ("sign", "--for is required"),
            ("sign --for node:n1", "not start with"),
            ("sign --for ann --valid soon", "like 15m"),
            ("sign --for ann --claim sub=bob", "set by --for"),
            ("sign --for ann --claim plan", "NAME=TEXT"),
            ("sign --for ann --claim a=1 --claim a=2", "twice"),
            ("sign --for ann --claim a:=gold", "not JSON"),
            ("sign --for ann --role a,b", "--role a --role b"),
            ("create --for ann --role read --valid 5m", "--valid does not apply to create"),
            ("key --alg HS256", "is not RS256"),
        ]:
            self.assertEqual(self.token(*words.split(), code=2, says=says), "")
        self.token("sign", "--for", "ann", "--key", "jwks.json", code=1, says="not a private key")
        self.token("sign", "--for", "ann", "--key", "none", code=1, says="troupe token key")
        (self.folder / "jwt.key").chmod(0o644)
        self.token("sign", "--for", "ann", code=1, says="chmod")


unittest.main()
