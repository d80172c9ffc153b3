# The image of a node:
#   docker build -t troupe -f deploy/image/Dockerfile --build-arg REVISION="$(git rev-parse --short=9 HEAD)" .
#
# An image with an application's kinds takes two lines more, see docs/operations/kubernetes.md.
# `--target dev` builds the image for developing applications instead, see docs/install.md.
ARG BASE=debian:bookworm-slim
ARG NODEJS=node:26-bookworm-slim
ARG PYTHON=python:3.15-slim-bookworm

FROM ${BASE} AS build
# What `troupe members` shows; the sources here are without their history.
ARG REVISION=
# With micromamba, tools/setup installs GCC, CMake and Python, of which Debian has older versions.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY --from=mambaorg/micromamba:2 /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
ENV PATH=/source/build/toolchain/bin:$PATH
WORKDIR /source
COPY . .
RUN tools/setup --for build \
 && cmake --preset release -DCMAKE_INSTALL_PREFIX=/usr -DTROUPE_REVISION="$REVISION" \
 && cmake --build --preset release --target product \
 && DESTDIR=/product cmake --install build/release --component runtime --strip

FROM ${BASE} AS runtime
# The libraries of docs/install.md, time zones, and certificates for databases that speak TLS.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates libuv1 libnng1 libssl3 libpq5 libsqlite3-0 \
    libprotobuf-c1 libjansson4 libcjose0 libcurl4 libmd0 libxxhash0 libwslay1 zlib1g libmimalloc2.0 tzdata \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/* /var/log/*
COPY --from=build /product /
COPY deploy/image/sbom /tmp/
RUN ldconfig \
 && /tmp/sbom >/usr/share/troupe.spdx.json \
 && rm /tmp/sbom \
 && install -d -o 10001 -g 10001 -m 700 /var/lib/troupe

# A number and not a name, by which Kubernetes can see that it is not root.
USER 10001:10001
# Where a database of SQLite is made, if no store is set.
WORKDIR /var/lib/troupe
# Process 1 is the guardian: it starts the node again when it dies, and passes SIGTERM on.
ENTRYPOINT ["troupe-node"]
# Healthy is a node that answers, also if it says that another one is missing. Kubernetes has probes of its own.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
    CMD troupe status --timeout 3s >/dev/null 2>&1; test $? -ne 2 -a $? -ne 3

FROM ${NODEJS} AS typescript
WORKDIR /source
COPY tools/dev/node-ready tools/dev/npm-packages tools/dev/
COPY sdk/typescript sdk/typescript
RUN sdk/typescript/build /typescript && test -d /typescript

FROM ${PYTHON} AS python

FROM runtime AS dev
USER root
# The libraries are those that Node.js and Python need besides the node's.
RUN apt-get update \
 && apt-get install -y --no-install-recommends curl git socat \
    libatomic1 libffi8 libgdbm6 libncursesw6 libreadline8 netbase \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --create-home --uid 1000 --shell /bin/bash dev \
 && install -d -o dev -g dev /app /app/.troupe
COPY --from=python /usr/local /usr/local
COPY --from=typescript /usr/local /usr/local
RUN ldconfig && node --version && python3 -c 'import ctypes, readline, sqlite3, ssl'
COPY --from=typescript /typescript /usr/share/troupe/typescript
COPY deploy/image/troupe-dev-published /usr/local/bin/
ENV PYTHONPATH=/usr/share/troupe/python LANG=C.UTF-8
USER dev
WORKDIR /app
ENTRYPOINT []
CMD ["bash"]
HEALTHCHECK NONE

# The last stage is the default target.
FROM runtime
