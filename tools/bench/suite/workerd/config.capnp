# Serves apps/workerd.ts. Its objects stay in memory, as Troupe's entities do, and cannot reach the network.
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  sockets = [(name = "http", http = (), service = "main")],
  services = [
    (name = "main", worker = .worker),
    (name = "disk", disk = (path = "objects", writable = true)),
    (name = "internet", network = (allow = [])),
  ],
);

const worker :Workerd.Worker = (
  modules = [(name = "main", esModule = embed "workerd.mjs")],
  compatibilityDate = "2026-10-01",
  durableObjectNamespaces = [(className = "Counter", uniqueKey = "counter", enableSql = true, preventEviction = true)],
  durableObjectStorage = (localDisk = "disk"),
  bindings = [(name = "COUNTERS", durableObjectNamespace = "Counter")],
);
