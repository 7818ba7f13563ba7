# Bug: a node that stopped responding is never contacted again, even after the partition has healed.
suite: suspected-forever
about: >-
  Three nodes, N=3 R=2 W=2. One is partitioned for a second. Afterwards it and the others never try to connect
  again, and its clients get no answers.

bug: suspected-forever
found-by: liveness

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, checkers: [linearizability, liveness] } }
    clients: 6
    placement: per-node
    rate: 200

# `quiesce` is short, because with the bug the replicas never agree.
phases: { warm-up: 200ms, faults: 1s, recovery: 1800ms, quiesce: 1200ms }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
