# Bug: DEL takes its version from the wall clock, although reaped tombstones have raised all counters above it.
suite: delete-behind-floor
about: >-
  Three nodes, N=3 R=1 W=1. While one is down, another deletes keys with a clock that is an hour ahead. Their
  tombstones are reaped. Later, with all clocks right, deletes lose against writes on an isolated node.

bug: delete-behind-floor
found-by: resurrection

cluster:
  nodes: 3
  timeout: 200ms
  reap-every: 100ms
  keyspaces:
    register: { policy: register, n: 3, r: 1, w: 1 }

workloads:
  # Only the final reads count, because others may be stale.
  - workload:
      register: { ops-per-key: 4, read-ratio: 0.0, delete-ratio: 0.4, checkers: [resurrection, convergence] }
    clients: 6
    placement: per-node
    rate: 200

phases: { warm-up: 300ms, faults: 7s, recovery: 300ms, quiesce: 20s }

faults:
  - kill: { nodes: [n3], at: 0s, lasting: 1500ms }
  - clock: { nodes: [n2], skews: [{ offset: { by: 1h } }], at: 300ms, lasting: 700ms }
  - partition: { nodes: [n1], at: 5s, lasting: 2s }
