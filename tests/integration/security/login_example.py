#!/usr/bin/env python3
"""Starts the shop with its own login by the commands of its README, on free ports, and is its customers. Both languages
have to give the same answers. What takes days is in the packages' tests test_login.py and login.test.ts.

    login_example.py python|typescript BUILD
"""
import contextlib
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ports import free_ports

LANGUAGE, BUILD = sys.argv[1], Path(sys.argv[2]).resolve()
SDK = Path(__file__).resolve().parents[3] / "sdk"
DEADLINE_S = 60
PASSWORD = "crème brûlée for two"
ELSEWHERE = "https://elsewhere.example"


RPC, NODE, LOGIN, SECURE = free_ports(4)


def install_typescript(folder):
    """Does what `npm install` does, without a network."""
    package = BUILD / "share/troupe/typescript"
    if not (shutil.which("node") and (package / "dist").exists()):
        print("skipped: Node.js or the package for TypeScript is missing")
        sys.exit(77)
    (folder / "node_modules/.bin").mkdir(parents=True)
    (folder / "node_modules/troupe").symlink_to(package)
    (folder / "node_modules/.bin/troupe-worker").symlink_to(package / "dist/worker/main.js")
    (folder / "package.json").write_text('{"type": "module"}')


def start(stack, command, folder, env, is_up):
    process = stack.enter_context(subprocess.Popen(["sh", "-c", "exec env " + command], cwd=folder, env=env))
    stack.callback(process.terminate)
    end = time.monotonic() + DEADLINE_S
    while not is_up():
        if process.poll() is not None or time.monotonic() > end:
            sys.exit("does not start: " + command)
        time.sleep(0.02)


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def start_shop(stack, folder):
    shutil.copytree(SDK / LANGUAGE / "examples/login", folder)
    if LANGUAGE == "typescript":
        install_typescript(folder)
    env = dict(os.environ, PATH="%s/bin:%s" % (BUILD, os.environ["PATH"]), PYTHONPATH=str(SDK / "python/src"),
               PYTHONDONTWRITEBYTECODE="1")
    readme = (folder / "README.md").read_text().replace("7780", "{0}").replace("7790", "{1}").format(NODE, LOGIN)
    *setup, node, server = re.findall(r"^    (.*?)(?: &)?$", readme, re.M)
    for command in setup:
        subprocess.run(command, shell=True, cwd=folder, env=env, check=True)
    node += " --listen 127.0.0.1:%d --peer-listen 127.0.0.1:0 --gossip-listen 127.0.0.1:0" % RPC
    start(stack, node + " --ready-file ready --stop-linger 0 --log-level warn", folder, env, (folder / "ready").exists)
    env["TROUPE_NODE"] = "127.0.0.1:%d" % RPC
    start(stack, server, folder, env, lambda: listens(LOGIN))
    secure = server.split(" --origin")[0] + " --origin https://shop.example --port %d" % SECURE
    start(stack, secure, folder, env, lambda: listens(SECURE))


class Browser:
    """Keeps cookies, and tells of the last answer."""

    def __init__(self, **cookies):
        self.cookies, self.flags = cookies, {}

    def ask(self, port, path, body=None, method="POST", origin="http://127.0.0.1:%d" % NODE):
        headers = {"Content-Type": "application/json", "Origin": origin,
                   "Cookie": "; ".join("%s=%s" % cookie for cookie in self.cookies.items())}
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE_S)) as link:
            link.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers)
            answer = link.getresponse()
            self.headers, self.reply = answer.headers, json.loads(answer.read())
        for cookie in self.headers.get_all("Set-Cookie", []):
            name, value, flags = re.fullmatch(r"([^=]+)=([^;]*); (.*)", cookie).groups()
            self.cookies[name], self.flags[name] = value, flags
        return answer.status

    def account(self, route, **form):
        return self.ask(LOGIN, "/account/" + route, form)

    def call(self, path, **request):
        return self.ask(NODE, "/v1/call/" + path, request)


class Shop(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.zoe = Browser(), Browser()
        assert cls.ann.account("sign-up", name="Ann", password=PASSWORD) == 200, cls.ann.reply
        assert cls.zoe.account("sign-up", name=" Zoë  Groß\n", password=PASSWORD) == 200, cls.zoe.reply

    def test_cookies(self):
        self.assertEqual(self.ann.flags, {"session": "Path=/account; Max-Age=1209600; HttpOnly; SameSite=Strict",
                                          "troupe-token": "Path=/v1; Max-Age=300; HttpOnly; SameSite=Strict"})
        there = Browser(session=self.ann.cookies["session"])
        self.assertEqual(there.ask(SECURE, "/account/renew", origin="https://shop.example"), 200)
        self.assertRegex(there.flags["troupe-token"], "; Secure$")
        self.assertEqual(there.ask(NODE, "/v1/whoami", method="GET"), 200)
        self.assertEqual((there.reply["caller"], there.reply["proof"]), ("ann", "jwt"))

    def test_a_log_out_ends_its_session_and_no_other(self):
        zoe = Browser()
        self.assertEqual(zoe.account("log-in", name="ZOE\u0308 GROSS", password="cre\u0300me bru\u0302le\u0301e for two"), 200)
        self.assertEqual(zoe.reply, {"name": "zoë-gross"})
        copy = Browser(session=zoe.cookies["session"])
        self.assertEqual([copy.account("renew"), zoe.account("log-out"), copy.account("renew")], [200, 200, 401])
        self.assertEqual(zoe.cookies, {"session": "", "troupe-token": ""})
        self.assertEqual([zoe.account("log-out"), zoe.call("offer/x/place", title="x")], [200, 401])
        self.assertEqual(self.zoe.account("renew"), 200)

    def test_only_the_seller_may_cancel(self):
        self.assertEqual(self.zoe.call("offer/lamp/place", title="A lamp"), 200)
        self.assertEqual([self.ann.call("offer/lamp/cancel"), self.ann.account("cancel", offer="lamp")], [403, 403])
        self.assertEqual(self.ann.reply["detail"], "Only the seller may cancel.")
        self.assertEqual(Browser().account("cancel", offer="lamp"), 401)
        self.assertEqual([self.zoe.account("cancel", offer=offer) for offer in ("", "lamp", "lamp")], [400, 200, 404])

    def test_accounts_are_the_servers_alone(self):
        self.assertEqual(self.ann.call("account/ann/attempt"), 403)
        for path in ("state/account/ann", "view/account/ann", "watch?topic=account:ann"):
            self.assertEqual(self.ann.ask(NODE, "/v1/" + path, method="GET"), 403, path)

    def test_a_name_is_taken_once(self):
        self.assertEqual(Browser().account("sign-up", name="ＡＮＮ ", password="another password"), 409)

    def test_an_unknown_name_is_answered_like_a_wrong_password_and_guessing_is_braked(self):
        known, *unknown = browsers = [Browser() for _ in range(8)]
        self.assertEqual(known.account("log-in", name="ann", password="1"), 401)
        with ThreadPoolExecutor(len(unknown)) as pool:
            codes = list(pool.map(lambda browser: browser.account("log-in", name="nobody", password="1"), unknown))
        self.assertEqual(codes.count(429), 2)
        self.assertIn(known.reply, [browser.reply for browser in unknown])
        self.assertEqual([browser.cookies for browser in browsers], [{}] * len(browsers))

    def test_bad_input(self):
        stranger = Browser()
        for name in ("", " ", "login.server", "a/b", "--role", "7", "uid:0", "a\0", "a\ud800", "é" * 33, None, 7):
            self.assertEqual(stranger.account("sign-up", name=name, password=PASSWORD), 400, ascii(name))
        for password in ("short", "x" * 257, None, [PASSWORD]):
            self.assertEqual(stranger.account("sign-up", name="eve", password=password), 400)
        for body in ("[]", "null", "{", b"\xff", "[" * 4000, json.dumps({"name": "x" * 5000})):
            self.assertEqual(stranger.ask(LOGIN, "/account/renew", body), 400)
        self.assertEqual(stranger.account("nothing"), 404)
        for session in ("ann", "ann.", "%ff.x", "ann.constructor", "eve." + self.ann.cookies["session"][4:]):
            self.assertEqual(Browser(session=session).account("renew"), 401, session)

    def test_other_sites_get_nothing(self):
        self.assertEqual(self.ann.ask(LOGIN, "/account/log-out", origin=ELSEWHERE), 403)
        self.assertNotIn("Access-Control-Allow-Origin", self.ann.headers)
        self.assertEqual(self.ann.ask(LOGIN, "/account/renew", method="OPTIONS"), 200)
        self.assertEqual(self.ann.headers["Access-Control-Allow-Credentials"], "true")
        self.assertEqual(self.ann.account("renew"), 200)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="troupe-login-") as work, contextlib.ExitStack() as processes:
        start_shop(processes, Path(work, "shop"))
        unittest.main(argv=sys.argv[:1])
