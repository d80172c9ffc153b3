"""Builds a project's image from the Dockerfile that `troupe init-deploy` writes, with Buildah.

The official base images come from a registry, so substitutes take their place: the Debian of
image.py with Node.js or Python from runtimes.py.
"""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from image import WORK, make, make_base, run
from runtimes import find_runtime

# The builds reach npm and PyPI as this machine does.
BASE = """FROM localhost/troupe-base
COPY ca-certificates.crt /etc/host-ca.crt
"""
RUNTIMES = {
    "node": """COPY --from=node . /opt/node
ENV PATH=/opt/node/bin:$PATH NODE_EXTRA_CA_CERTS=/etc/host-ca.crt NPM_CONFIG_REGISTRY={registry}
""",
    "python": """COPY --from=python . /opt/interpreter
RUN /opt/interpreter/bin/python3 -m venv /opt/python
ENV PATH=/opt/python/bin:$PATH PIP_CERT=/etc/host-ca.crt SSL_CERT_FILE=/etc/host-ca.crt
""",
}


def make_runtime(runtime: str) -> str:
    """Build the substitute for the image `node` or `python`, and return its name."""
    options = ["--build-context", f"{runtime}={find_runtime(runtime)}"]
    registry = ""
    if runtime == "node":
        registry = run("npm", "config", "get", "registry", "--silent")
    make_base()
    with tempfile.TemporaryDirectory(dir=WORK) as context:
        shutil.copy("/etc/ssl/certs/ca-certificates.crt", context)
        dockerfile = Path(context, "Dockerfile")
        dockerfile.write_text(BASE + RUNTIMES[runtime].format(registry=registry))
        make(f"troupe-{runtime}", str(dockerfile), context, *options)
    return f"localhost/troupe-{runtime}"


def install(build: str, prefix: str | Path) -> str:
    """Install the build below `prefix`, and return the path of its `troupe` command."""
    run("cmake", "--install", build, "--component", "runtime", "--strip", "--prefix", str(prefix))
    return os.path.join(prefix, "bin/troupe")


def make_app_image(troupe: str, project: str | Path, tag: str, *options: str) -> None:
    """Run `troupe init-deploy OPTIONS` in the project, and build it as localhost/TAG."""
    subprocess.run([troupe, "init-deploy", *options], cwd=project, check=True)
    base = make_runtime("python" if Path(project, "app.py").exists() else "node")
    make(tag, os.path.join(project, "Dockerfile"), str(project), "--build-arg", f"BASE={base}")
