# Bug: read repair writes the older of two copies over the newer.
suite: repair-writes-stale
about: >-
  Two nodes, N=2 R=2 W=1. The disk of one is slow, so that reads find its copy outdated. They return the newer
  copy, but repair replaces it with the older one.

bug: repair-writes-stale
found-by: linearizability

cluster:
  nodes: 2
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: 1 }

workloads:
  - workload: { register: { keyspace: register, keys: 3, ops-per-key: 100 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n2], error: { slow-syncs: 50ms }, at: 0s, lasting: 1s }
