# Bug: members accept the requests of a node that was removed from the cluster.
suite: removed-still-served
about: >-
  Four members, N=3 R=2 W=2. One is partitioned, and removed because it seems dead. When it reaches another member
  again, both acknowledge writes that the new replicas of their keys miss.

bug: removed-still-served
found-by: linearizability

cluster:
  nodes: 4
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 10 } }
    # Some clients stay with the member that is removed.
    clients: 12
    placement: per-node
    rate: 600

phases: { warm-up: 300ms, faults: 8s, recovery: 200ms, quiesce: 20s }

faults:
  - remove: { at: 0s, lasting: 8s }
