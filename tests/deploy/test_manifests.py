#!/usr/bin/env python3
"""Do the manifests of deploy/k8s, and the image, fit the node? It is given the settings that a pod would have, and has to know
them all; ports, probes and times have to be those that it has, and the ACL has to let the right ones in.

    test_manifests.py SOURCE TROUPE_NODE TROUPE KINDS
"""
import contextlib
import os
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

from children import wait
from manifests import CLUSTERS, environment, example, find_kubectl, objects, only, overlay, page, pod_of, render, run
from node_launcher import Node
from ports import free_ports

SOURCE, NODE, TROUPE, KINDS = sys.argv[1:]
GUARDIAN_S, SPARE_S = 5, 10  # the guardian's patience beyond stop-timeout, and what is left of the grace then
SECRETS = {"troupe-store": "postgres://troupe:secret@db/troupe"}


def check(good, text):
    if not good:
        sys.exit(text)


def settings_in_force(env):
    """What the node makes of these variables; it refuses those that it does not know."""
    done = subprocess.run([NODE, "--print-config"], env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          check=False)
    check(done.returncode == 0, "the node refuses the settings: " + done.stderr)
    config = dict(re.findall(r"^([\w-]+) = (.*)$", done.stdout, re.M))
    return {**config, "memory in all": re.search(r"^#\s+sum\s+(\d+) MiB", done.stdout, re.M).group(1)}


def seconds(text):
    number, unit = re.fullmatch(r"(\d+)([sm])", text).groups()
    return int(number) * (60 if unit == "m" else 1)


def mebibytes(text):
    number, unit = re.fullmatch(r"(\d+)([MG])i?B?", text).groups()
    return int(number) * (1024 if unit == "G" else 1)


def check_cluster(found):
    pod = only(found, "StatefulSet")["spec"]["template"]["spec"]
    node = pod["containers"][0]
    env = environment(found, SECRETS)
    config = settings_in_force(env)
    ports = {p["name"]: p["containerPort"] for p in node["ports"]}
    for name, setting in (("calls", "listen"), ("peers", "peer-listen"), ("gossip", "gossip-listen"),
                          ("http", "http-listen"), ("probes", "probe-listen")):
        check(config[setting].endswith(":%d" % ports[name]), "port %s is not that of %s" % (name, setting))
    named = [p["targetPort"] for o in found if o["kind"] == "Service" for p in o["spec"]["ports"]]
    named += [p["port"] for rule in only(found, "NetworkPolicy")["spec"]["ingress"] for p in rule["ports"]]
    check(set(named) <= set(ports), "unknown ports: %s" % (set(named) - set(ports)))
    for rule in only(found, "NetworkPolicy")["spec"]["ingress"]:
        check({"port": "probes"} not in rule["ports"] or all(peer.get("namespaceSelector") for peer in rule["from"]),
              "/metrics is open to more than chosen namespaces")
    check(sum(seconds(config[name]) for name in ("stop-linger", "task-grace", "stop-timeout")) + GUARDIAN_S + SPARE_S ==
          pod["terminationGracePeriodSeconds"], "the node's time to stop does not fit the pod's")
    check(int(config["memory in all"]) <= mebibytes(node["resources"]["limits"]["memory"]),
          "the node may take more memory than the pod has")
    (kept,) = [m["name"] for m in node["volumeMounts"] if m["mountPath"] == config["run-folder"]]
    check([v["emptyDir"]["medium"] for v in pod["volumes"] if v["name"] == kept] == ["Memory"], "the run folder is not kept")
    check(not [o for o in found if o["kind"] == "Secret"], "a secret stands in the repository")
    return env, node


def get(url, context=None):
    try:
        with urllib.request.urlopen(url, timeout=30, context=context) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code
    except OSError:
        return None


@contextlib.contextmanager
def running(env, node, folder):
    """Runs a node with the settings of a pod, but for its addresses and files, and waits until it answers the kubelet's
    probes. Yields its addresses for calls and for HTTP."""
    calls, peers, gossip, http, probes = ("127.0.0.1:%d" % port for port in free_ports(5))
    env = dict(env, TROUPE_STORE="sqlite:" + os.path.join(folder, "db"), TROUPE_KINDS=KINDS, TROUPE_LISTEN=calls,
               TROUPE_PEER_LISTEN=peers, TROUPE_GOSSIP_LISTEN=gossip, TROUPE_HTTP_LISTEN=http, TROUPE_PROBE_LISTEN=probes,
               TROUPE_ADVERTISE="", TROUPE_JOIN="", TROUPE_RUN_FOLDER="", TROUPE_LOG_LEVEL="warn")
    with Node(NODE, name="troupe-0", folder=folder, env=env, any_ports=False) as process:
        for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
            url = "http://" + probes + node[probe]["httpGet"]["path"]
            wait(probe + " passes", lambda: get(url) == 200)
        yield calls, http
        process.stop()


def check_access(found, env, node, folder):
    """The ACL of the overlay ha, with certificates that have the names that cert-manager would give them."""
    (mount,) = [m for m in node["volumeMounts"] if m["mountPath"] == os.path.dirname(env["TROUPE_ACL"])]
    (volume,) = [v for v in pod_of(found)["volumes"] if v["name"] == mount["name"]]
    (rules,) = [o["data"] for o in found if o["kind"] == "ConfigMap" and o["metadata"]["name"] == volume["configMap"]["name"]]
    with open(folder + "/acl", "w", encoding="utf-8") as file:
        file.write(rules[os.path.basename(env["TROUPE_ACL"])])
    (client,) = [uri.rsplit("/", 1)[1] for o in found if o["kind"] == "Certificate" for uri in o["spec"].get("uris", [])]
    for words in (["ca"], ["node", "troupe-0", "--host", "127.0.0.1"], ["client", client], ["client", "stranger"]):
        run(TROUPE, "cert", *words, cwd=folder)

    def files(who):
        return {"TROUPE_TLS_CA": folder + "/ca.pem", "TROUPE_TLS_CERT": "%s/%s.pem" % (folder, who),
                "TROUPE_TLS_KEY": "%s/%s.key" % (folder, who)}

    def may(who, *words):
        done = subprocess.run([TROUPE, *words, "--node", calls, "--timeout", "60s"], env=files(who), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        check(done.returncode == 0 or "PERMISSION_DENIED" in done.stdout, "%s as %s: %s" % (words, who, done.stdout))
        return done.returncode == 0

    def metrics_for(who):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(folder + "/ca.pem")
        context.load_cert_chain(files(who)["TROUPE_TLS_CERT"], files(who)["TROUPE_TLS_KEY"])
        return get("https://%s/metrics" % http, context)

    with running(dict(env, TROUPE_ACL=folder + "/acl", **files("troupe-0")), node, folder) as (calls, http):
        everybody = ("troupe-0", client, "stranger")
        check([may(who, "call", "counter/a", "incr") for who in everybody] == [True, True, False], "others may call")
        check([may(who, "reload") for who in everybody] == [True, False, False], "others may operate")
        check([metrics_for(who) for who in everybody] == [200, 403, 403], "others see the metrics")


def check_own_acl(kubectl):
    """The line of docs/operations/kubernetes.md replaces the rules, and restarts no pod."""
    line = re.search(r"^ +(- \{name: troupe-access.*)$", page(), re.M).group(1)
    with tempfile.TemporaryDirectory(dir=os.path.join(SOURCE, "build")) as folder:
        shutil.copy(os.path.join(SOURCE, "deploy/k8s/overlays/ha/acl"), folder)
        with open(folder + "/acl", "a", encoding="utf-8") as file:
            file.write("bind read alice\n")
        with open(folder + "/kustomization.yaml", "w", encoding="utf-8") as file:
            file.write("resources: [../../deploy/k8s/overlays/ha]\nconfigMapGenerator:\n" + line)
        text = render(kubectl, folder)
    check("bind read alice" in text and pod_of(objects(kubectl, text)) == pod_of(overlay(kubectl, "ha")), "not so: " + text)


def check_worker(kubectl):
    """In the manual's example, both containers use the same socket, and the node accepts the settings."""
    own = example("shop/kustomization.yaml")
    with tempfile.TemporaryDirectory(dir=os.path.join(SOURCE, "build")) as folder:
        with open(os.path.join(folder, "kustomization.yaml"), "w", encoding="utf-8") as file:
            file.write(own.replace("../troupe/", "../../"))
        found = objects(kubectl, render(kubectl, folder))
    config = settings_in_force(environment(found, SECRETS))
    node, worker = only(found, "StatefulSet")["spec"]["template"]["spec"]["containers"]
    check(worker["image"] == "registry.example/shop:1.0" and config["worker-kinds"] == "shop", "the worker is another one")
    check(node["image"].startswith("registry.example/troupe:"), "the node's image is not from the registry")
    check(worker["env"] == [{"name": "TROUPE_WORKER_SOCKET", "value": config["worker-listen"]}], "the worker connects elsewhere")
    check(worker["volumeMounts"][0] in node["volumeMounts"], "the socket is not in both containers")
    for action in (worker["lifecycle"]["preStop"], worker["startupProbe"], worker["livenessProbe"]):
        check(config["probe-listen"].endswith(":%d" % action["httpGet"]["port"]), "the node does not answer %s" % action)


def libraries(path):
    """The first list of packages there that begins with the libraries of a node."""
    with open(os.path.join(SOURCE, path), encoding="utf-8") as file:
        return set(re.search(r"(libuv1 (?:[\w.+-]+(?: \\\n)? *)+)", file.read()).group(1).replace("\\", "").split())


def main():
    lacking = libraries("docs/install.md") - libraries("deploy/image/Dockerfile")
    check(not lacking, "deploy/image/Dockerfile lacks what docs/install.md has: %s" % lacking)
    kubectl = find_kubectl()
    for name in CLUSTERS:
        found = overlay(kubectl, name)
        env, node = check_cluster(found)
        with tempfile.TemporaryDirectory() as folder:
            if name == "sqlite-dev":
                with running(env, node, folder):
                    pass
            if name == "ha":
                check_access(found, env, node, folder)
        print("%s fits the node" % name)
    check_own_acl(kubectl)
    check_worker(kubectl)


main()
