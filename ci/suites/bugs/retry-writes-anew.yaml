# Bug: a write that a replica missed is repeated with a new version, and replaces later writes.
suite: retry-writes-anew
about: >-
  Three nodes, N=3 R=2 W=2. One is partitioned. When the connections to it break, the others repeat the writes that
  were on their way there, with new versions. They replace what clients have written since.

bug: retry-writes-anew
found-by: linearizability

cluster:
  nodes: 3
  # Longer than the 500 ms after which a silent connection is closed.
  timeout: 1s
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 10, ops-per-key: 200 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1200ms, recovery: 300ms, quiesce: 20s }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
