# Bug: a node without a copy of the key counts toward R=2, and answers that there is no value.
suite: stand-in-answers-read
about: >-
  Three nodes, N=2 R=2 W=1. One is partitioned, and answers reads in place of the replicas that it cannot reach. It
  has none of their acknowledged writes.

bug: stand-in-answers-read
found-by: stale-reads

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: 1 }

workloads:
  - workload: { register: { keyspace: register, keys: 6, ops-per-key: 100 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1200ms, recovery: 500ms, quiesce: 20s }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
