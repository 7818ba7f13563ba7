# Bug: a node that lost its disk reuses its identity and counters, so its new writes look like old ones.
suite: actor-reused
about: >-
  Three nodes, N=3 R=1 W=2. While n3 is partitioned, n1 and n2 store writes. Then n1 loses its disk, and stores
  writes together with n3, which has not seen the earlier ones. When all are connected again, both groups of writes
  must be there.

bug: actor-reused
found-by: lost-writes

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    # R=1, because n1 answers no reads before it has caught up with both other nodes.
    set: { policy: siblings, n: 3, r: 1, w: 2 }

workloads:
  - workload: { set: { keyspace: set, keys: 8, checkers: [lost-writes, convergence] } }
    clients: 6
    placement: { nodes: [n1] }
    rate: 300

# No recovery phase: clients that read one group of writes and write to the other side would restore lost elements.
phases: { warm-up: 100ms, faults: 2500ms, recovery: 0s, quiesce: 4s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 1s }
  - wipe: { nodes: [n1], at: 1s, lasting: 200ms }
  # Begins before the first partition ends, so that n2 cannot send its writes to n3 in between.
  - partition: { groups: [[n1, n3], [n2]], at: 900ms, lasting: 1600ms }
