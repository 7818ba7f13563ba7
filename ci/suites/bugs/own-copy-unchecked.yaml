# Bug: a node that is catching up counts its own copy in the reads that it coordinates.
suite: own-copy-unchecked
about: >-
  Three nodes, N=3 R=2 W=2. While n3 is partitioned, n1 and n2 store writes. Then n1 loses its disk and reaches only
  n3: it must refuse reads.

bug: own-copy-unchecked
found-by: linearizability

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 30 } }
    clients: 6
    placement: { nodes: [n1] }
    rate: 300

phases: { warm-up: 100ms, faults: 2500ms, recovery: 0s, quiesce: 20s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 1s }
  - wipe: { nodes: [n1], at: 1s, lasting: 200ms }
  # Begins before the first partition ends, so that n2 cannot send its writes to n3 in between.
  - partition: { groups: [[n1, n3], [n2]], at: 900ms, lasting: 1600ms }
