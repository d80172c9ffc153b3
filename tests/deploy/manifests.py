"""deploy/k8s as Kubernetes would see it: rendered by kustomize, as objects of JSON."""
import json
import os
import re
import shutil
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77  # the exit code that tells ctest so
CLUSTERS = ("sqlite-dev", "postgres", "ha")
CHART = os.path.join(ROOT, "deploy/helm/troupe")
FIELDS = {"status.podIP": "10.1.2.3", "metadata.uid": "7e57", "metadata.name": "troupe-0",
          "metadata.labels['topology.kubernetes.io/zone']": ""}


def skip(why):
    print("skipped: " + why)
    sys.exit(SKIPPED)


def find_program(name):
    """In the folder that KUBERNETES_PROGRAMS names, in build/kubernetes/bin, or on the PATH. None: nowhere."""
    places = [os.environ.get("KUBERNETES_PROGRAMS", ""), os.path.join(ROOT, "build/kubernetes/bin"), os.environ["PATH"]]
    return shutil.which(name, path=os.pathsep.join(places))


def find_kubectl():
    """A kubectl with a kustomize of its own that knows what the manifests use (1.25 and later)."""
    kubectl = find_program("kubectl")
    if kubectl is None:
        skip("there is no kubectl here. Any from 1.25 on will do")
    version = json.loads(run(kubectl, "version", "--client", "-o", "json"))["clientVersion"]
    if int(version["minor"].rstrip("+")) < 25:
        skip("this kubectl is too old (%s): 1.25 or later is needed" % version["gitVersion"])
    return kubectl


def run(*words, **more):
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False,
                          env=dict(os.environ, KUBECONFIG=os.devnull), **more)
    if done.returncode != 0:
        sys.exit("%s ended with %d: %s" % (" ".join(words), done.returncode, done.stderr))
    return done.stdout


def render(kubectl, folder):
    """The text that `kubectl apply -k` sends."""
    return run(kubectl, "kustomize", folder)


def objects(kubectl, text):
    """The same as a list. kubectl itself turns YAML into JSON here, by a change that changes nothing."""
    rest = run(kubectl, "annotate", "--local", "--overwrite", "-o", "json", "-f", "-", "test=", input=text).strip()
    found = []
    while rest:
        value, end = json.JSONDecoder().raw_decode(rest)
        found.append(value)
        rest = rest[end:].strip()
    return found


def only(found, kind):
    """The one object of that kind."""
    (value,) = [o for o in found if o["kind"] == kind]
    return value


def overlay(kubectl, name):
    return objects(kubectl, render(kubectl, os.path.join(ROOT, "deploy/k8s/overlays", name)))


def pod_of(found, kind="StatefulSet"):
    return only(found, kind)["spec"]["template"]["spec"]


def named(found, kind, name):
    (value,) = [o for o in found if o["kind"] == kind and o["metadata"]["name"] == name]
    return value


def environment(found, secrets, kind="StatefulSet"):
    """Returns the variables of the first container, as the kubelet would put them together. secrets: by name, their URLs or
    all their keys."""
    container, env = pod_of(found, kind)["containers"][0], {}
    for source in container.get("envFrom", []):
        if "secretRef" in source:
            env.update(secrets[source["secretRef"]["name"]])
        else:
            env.update(named(found, "ConfigMap", source["configMapRef"]["name"])["data"])
    for variable in container["env"]:
        source = variable.get("valueFrom", {})
        secret = source.get("secretKeyRef")
        if "fieldRef" in source:
            env[variable["name"]] = FIELDS[source["fieldRef"]["fieldPath"]]
        elif secret is None:
            env[variable["name"]] = re.sub(r"\$\$|\$\((\w+)\)", lambda m: env[m[1]] if m[1] else "$", variable["value"])
        elif secret["name"] in secrets or not secret.get("optional"):
            value = secrets[secret["name"]]
            env[variable["name"]] = value if isinstance(value, str) else value[secret["key"]]
    return env


def page(name="kubernetes.md"):
    with open(os.path.join(ROOT, "docs/operations", name), encoding="utf-8") as file:
        return file.read()


def example(name):
    """Returns the file of docs/operations/kubernetes.md whose first line names it."""
    return re.search(r"^```yaml\n(# %s\b.*?)^```$" % re.escape(name), page(), re.M | re.S).group(1)
