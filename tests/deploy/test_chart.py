#!/usr/bin/env python3
"""Is the Helm chart what the overlays are? A release called troupe has their objects, so that their tests speak for it; one
of another name has nothing in common with it; values reach the node, and wrong ones are refused.

    test_chart.py TROUPE_NODE
"""
import json
import re
import subprocess
import sys

from manifests import (CHART, CLUSTERS, environment, example, find_kubectl, find_program, named, objects, only, overlay, page,
                       pod_of, run, skip)

NODE = sys.argv[1]
KUBECTL, HELM = find_kubectl(), find_program("helm")
URL = "postgres://troupe@db/troupe"
SECRETS = {"troupe-store": URL, "shop-troupe-store": URL}
START_S = 15  # from a pod's end until its successor is ready
APP = {"image": "shop:1"}
APP_SECRETS = {"shop-troupe": {"DATABASE_URL": URL, "TROUPE_SECRET": "s" * 32, "API_KEY": "k"}}
# The oldest Kubernetes that the chart takes.
TEMPLATE = ("template", "--kube-version", "1.27.0", "--values", "-")


def check(good, text):
    if not good:
        sys.exit(text)


def release(name, **values):
    return objects(KUBECTL, run(HELM, *TEMPLATE, name, CHART, input=json.dumps(values)))


def essence(found):
    """Returns the objects without what is meant to differ: Helm's labels and hooks, and where a pod's variables stand."""
    variables = {kind: environment(found, SECRETS, kind) for kind in ("StatefulSet", "Job") if kind in [o["kind"] for o in found]}
    result = {}
    for one in found:
        metadata = one.pop("metadata")
        labels = {key: value for key, value in metadata.get("labels", {}).items() if not key.endswith(("/instance", "/managed-by"))}
        if one["kind"] in variables:
            container = one["spec"]["template"]["spec"]["containers"][0]
            container.pop("envFrom", None)
            container["env"] = ({"TROUPE_CLUSTER": "troupe", "PGSSLMODE": "verify-full", **variables[one["kind"]]},
                                [variable for variable in container["env"] if "valueFrom" in variable])
        if not metadata["name"].startswith("troupe-settings"):
            result[one["kind"], metadata["name"]] = (labels, one)
    return result


def check_same():
    job = json.dumps(overlay(KUBECTL, "migrate"))
    monitor = json.dumps([only(overlay(KUBECTL, "monitoring"), "ServiceMonitor")])
    for name in CLUSTERS:
        theirs = essence(overlay(KUBECTL, name) + json.loads(monitor) + ([] if name == "sqlite-dev" else json.loads(job)))
        ours = essence(release("troupe", overlay=name, serviceMonitor={"enabled": True}))
        different = [key for key in {*theirs, *ours} if theirs.get(key) != ours.get(key)]
        check(not different, "the chart differs from the overlay %s in %s: run deploy/helm/make-chart" % (name, different))


def check_worker():
    with open(CHART + "/../../k8s/components/worker/worker.yaml", encoding="utf-8") as file:
        theirs = pod_of(objects(KUBECTL, file.read()))
    found = release("troupe", worker={"image": "troupe-worker"})
    node, worker = pod_of(found)["containers"]
    check(worker == theirs["containers"][1], "the chart has another worker than the component: run deploy/helm/make-chart")
    check(worker["volumeMounts"][0] in node["volumeMounts"] and theirs["volumes"][0] in pod_of(found)["volumes"] and
          environment(found, SECRETS)["TROUPE_WORKER_LISTEN"] == worker["env"][0]["value"], "node and worker do not meet")
    check("/tmp" in mounts(worker) and theirs["volumes"][1] in pod_of(found)["volumes"], "the worker has no /tmp")


def check_worker_probes():
    """The worker's probes follow the node's port, and an action in the values replaces the chart's."""
    own = {"exec": {"command": ["/check"]}}
    changes = {"name": "worker", "livenessProbe": own, "lifecycle": {"preStop": own}}
    _, worker = pod_of(release("shop", worker={"image": "w"}, settings={"probe-listen": "[::]:9000"},
                               pod={"containers": [changes]}))["containers"]
    check(worker["startupProbe"]["httpGet"]["port"] == 9000, "the probe does not use the port of probe-listen")
    check(worker["lifecycle"]["preStop"] == own and "httpGet" not in worker["livenessProbe"], "two actions: %s" % worker)


def check_names():
    """The word troupe is left only in paths, the image, the program's name and the scheme of certificates."""
    for name in CLUSTERS:
        text = json.dumps(release("shop", overlay=name, serviceMonitor={"enabled": True}))
        for fine in ("shop-troupe", "/troupe", "troupe:local", "troupe-node migrate", "troupe://"):
            text = text.replace(fine, "")
        check("troupe" not in text, "the release shop of %s has names of another one: %s" % (name, text))


def check_values():
    found = release("shop", overlay="ha", image="shop:1", replicas=5, acl="bind read alice", sslmode="require",
                    settings={"cluster": "old", "warm-entities": 2000000, "tls-anonymous": True, "advertise": "[$(POD_IP)]:7700"},
                    resources={"limits": {"memory": "4Gi"}}, podAnnotations={"a": "b"},
                    pod={"nodeSelector": {"disk": "ssd"}, "volumes": [{"name": "kinds", "emptyDir": {}}],
                         "containers": [{"name": "node", "env": [{"name": "TROUPE_ZONE", "value": "east"}]}]})
    pod, env = pod_of(found), environment(found, SECRETS)
    config = subprocess.run([NODE, "--print-config"], env=dict(env, TROUPE_ADVERTISE=""), stdout=subprocess.PIPE, text=True,
                            check=True).stdout.splitlines()
    check({"cluster = old", "warm-entities = 2000000", "tls-anonymous = on", "zone = east"} <= set(config), "settings: %s" % config)
    check(env["TROUPE_ADVERTISE"] == "[10.1.2.3]:7700", "a setting cannot name the pod's address")
    check(json.dumps(found).count("troupe://old/") == 2, "the certificates are of another cluster")
    check(env["PGSSLMODE"] == environment(found, SECRETS, "Job")["PGSSLMODE"] == "require", "another sslmode")
    (node,) = pod["containers"]
    check(node["image"] == pod_of(found, "Job")["containers"][0]["image"] == "shop:1", "another image")
    check(node["resources"]["limits"] == {"memory": "4Gi"} and "cpu" in node["resources"]["requests"], "other resources")
    check(pod["nodeSelector"] and {"kinds", "tls"} <= {v["name"] for v in pod["volumes"]}, "the pod is not changed")
    spec = only(found, "StatefulSet")["spec"]
    check(spec["replicas"] == 5 and spec["template"]["metadata"]["annotations"] == {"a": "b"}, "the StatefulSet is not changed")
    check(named(found, "ConfigMap", "shop-troupe-access")["data"] == {"acl": "bind read alice"}, "another ACL")


def mounts(container):
    return {mount["mountPath"]: mount["name"] for mount in container["volumeMounts"]}


def check_app():
    """Each overlay runs the one image with the one Secret, and leaves the rest to the defaults of `troupe start`."""
    for name in CLUSTERS:
        found = release("shop", overlay=name, app={**APP, "env": {"GREETING": "$$5 $(POD_IP)"}})
        pod, env = pod_of(found), environment(found, APP_SECRETS)
        (node,) = pod["containers"]
        check(node["image"] == "shop:1" and "command" not in node and "/tmp" in mounts(node), "%s: %s" % (name, node))
        check({v["secret"]["secretName"] for v in pod["volumes"] if "secret" in v} <= {"shop-troupe"}, "other secrets are needed")
        check([env[key] for key in ("TROUPE_NAME", "API_KEY", "GREETING")] == ["troupe-0", "k", "$$5 $(POD_IP)"], str(env))
        check(not [key for key in env if re.match("TROUPE_(KINDS|ACL|HTTP_|INSECURE|STOP_[LT]|DRAIN|CLUSTER_)", key)], str(env))
        check({"name": "http", "containerPort": int(env["PORT"])} in node["ports"], "the pod has another HTTP port")
        check({"name": "http", "port": 8080, "targetPort": "http"} in named(found, "Service", "shop-troupe")["spec"]["ports"] and
              {"ports": [{"port": "http"}]} in only(found, "NetworkPolicy")["spec"]["ingress"], "the HTTP port is closed")
        check(not [o for o in found if o["kind"] in ("ConfigMap", "Ingress")], "objects that nobody asked for")
        if name != "sqlite-dev":
            check(pod_of(found, "Job")["containers"][0]["image"] == "shop:1", "the job has another image")
            check(env["TROUPE_STORE"] == environment(found, APP_SECRETS, "Job")["TROUPE_STORE"] == URL, "another database")
        found = release("shop", overlay=name, app=APP, acl="bind read alice")
        folder, _, file = environment(found, APP_SECRETS)["TROUPE_ACL"].rpartition("/")
        (volume,) = [v for v in pod_of(found)["volumes"] if v["name"] == mounts(pod_of(found)["containers"][0])[folder]]
        check(named(found, "ConfigMap", volume["configMap"]["name"])["data"][file] == "bind read alice", "another ACL")


def check_manual():
    """The values of the manual make an Ingress, and its commands wait until all pods have used their grace period."""
    found = objects(KUBECTL, run(HELM, *TEMPLATE, "shop", CHART, input=example("values.yaml")))
    spec = only(found, "Ingress")["spec"]
    check(spec["tls"] == [{"hosts": [spec["rules"][0]["host"]], "secretName": "shop-tls"}] and spec["ingressClassName"] == "nginx" and
          spec["rules"][0]["http"]["paths"][0]["backend"]["service"]["name"] == "shop-troupe", "another Ingress: %s" % spec)
    commands = re.findall(r"^helm upgrade .*--values (\S+) .*--wait(?: --timeout (\d+)m)?$", page(), re.M)
    check(len(commands) == page().count("helm upgrade "), "the manual has other commands than %s" % commands)
    for file, minutes in commands:
        spec = only(objects(KUBECTL, run(HELM, *TEMPLATE, "shop", CHART, input=example(file))), "StatefulSet")["spec"]
        each = spec["template"]["spec"]["terminationGracePeriodSeconds"] + spec["minReadySeconds"] + START_S
        check(spec["replicas"] * each <= 60 * int(minutes or 5), "helm upgrade with %s can time out" % file)


def check_exact_values():
    """YAML changes unquoted values before the chart sees them. What may have changed is refused."""
    found = objects(KUBECTL, run(HELM, *TEMPLATE, "shop", CHART, input="settings: {zone: 1, cluster: 2024}"))
    check([environment(found, SECRETS)[name] for name in ("TROUPE_ZONE", "TROUPE_CLUSTER")] == ["1", "2024"], "a short number has changed")
    for text in ("jwt-audience: 123456789012345678", "memory-max: 123456789012345678", "zone: -9007199254740993"):
        check_refused("a", "settings: {%s}" % text, "put it in quotes")
    for text in ("1.10", "yes", "123456789012345678", "[a]"):
        check_refused("a", "app: {image: a, env: {A: %s}}" % text, "app.env.A: expected text")
    digits = "123456789012345678"
    for options, text in ((["--set", "settings.jwt-audience=" + digits], ""), ([], 'settings: {jwt-audience: "%s"}' % digits)):
        found = objects(KUBECTL, run(HELM, *TEMPLATE, "shop", CHART, *options, input=text))
        check(environment(found, SECRETS)["TROUPE_JWT_AUDIENCE"] == digits, "the number has changed")


def check_grace():
    for values, seconds in (({"settings": {"task-grace": "10m"}}, 720), ({"settings": {"task-grace": 0}}, 120),
                            ({"settings": {"task-grace": "1.5h", "stop-timeout": "100001ms", "stop-linger": "0s"}}, 5516),
                            ({"settings": {"stop-budget": "1m"}}, 70), ({"app": APP}, 35),
                            ({"app": APP, "settings": {"stop-budget": "2m", "task-grace": "1m"}}, 130),
                            ({"app": APP, "settings": {"stop-budget": 0}}, 240),
                            ({"settings": {"task-grace": "10m"}, "pod": {"terminationGracePeriodSeconds": 7}}, 7)):
        found = pod_of(release("shop", **values))["terminationGracePeriodSeconds"]
        check(found == seconds, "%s gives a grace period of %s s" % (values, found))


def check_refused(name, values, words):
    done = subprocess.run([HELM, *TEMPLATE, name, CHART], input=values, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                          text=True, check=False)
    check(done.returncode != 0 and words in done.stderr, "%s is not refused as it should be: %s" % (values, done.stderr))


def check_refusals():
    for name, values, words in (("a", {"overlay": "sqlite-dev", "replicas": 2}, "supports only one replica"),
                                ("a", {"acl": "bind read alice"}, "needs the overlay ha"),
                                ("a", {"replicaCount": 2}, "replicaCount"),
                                ("a", {"settings": {"TROUPE_KINDS": "a.so"}}, "TROUPE_KINDS"),
                                ("a", {"settings": {"task-grace": 300}}, "expected a duration"),
                                ("a", {"app": APP, "worker": APP}, "remove worker.image"),
                                ("a", {"ingress": {"enabled": True, "host": "a.example"}}, "need app.image"),
                                ("a", {"app": APP, "ingress": {"enabled": True}}, "ingress.host: expected"),
                                ("a", {"app": APP, "ingress": {"enabled": True, "host": "https://a.example/"}}, "without scheme"),
                                ("a", {"app": {**APP, "env": {"PORT": "80"}}}, "always 8080"),
                                ("a", {"app": {**APP, "env": {"TROUPE_STOP_BUDGET": "1m"}}}, "set settings.stop-budget"),
                                ("a" * 50, {}, "too long")):
        check_refused(name, json.dumps(values), words)


def main():
    if HELM is None:
        skip("Kubernetes or Helm is missing (tools/dev/extra-programs)")
    run(HELM, "lint", "--strict", CHART)
    check_same()
    check_worker()
    check_worker_probes()
    check_names()
    check_values()
    check_app()
    check_manual()
    check_exact_values()
    check_grace()
    check_refusals()


main()
