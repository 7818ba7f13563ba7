# Bug: a hint counts toward W=3, although reads of the missing replica do not see it.
suite: hint-counts-as-replica
about: >-
  Three nodes, N=3 R=1 W=3. While one is partitioned, the others store hints for it and acknowledge writes. Reads
  that only ask the isolated node miss these writes.

bug: hint-counts-as-replica
found-by: stale-reads

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 1, w: 3 }

workloads:
  - workload: { register: { keyspace: register, keys: 3, ops-per-key: 100 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1200ms, recovery: 500ms, quiesce: 20s }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
