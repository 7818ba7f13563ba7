# Bug: a write that timed out is reported as not done, although some replicas have it.
suite: timeout-is-definite
about: >-
  Three nodes, N=3 R=1 W=3. While one is partitioned no write gets all acknowledgements, and each is reported as
  failed. Later reads return these values.

bug: timeout-is-definite
found-by: linearizability

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 1, w: 3 }

workloads:
  # Mostly reads, so that a value is read before it is overwritten.
  - workload: { register: { keyspace: register, keys: 8, ops-per-key: 100, read-ratio: 0.7 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1s, recovery: 800ms, quiesce: 20s }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 800ms }
