# Bug: digests that differ count as equal, so a replica with a slow disk returns its stale copy.
suite: digest-of-stale-pair
about: >-
  Three nodes, N=3 R=2 W=2. The disk of one is slow, so that it stores writes later than the other two. Its
  clients get its own copy, although the digest of another replica differs.

bug: digest-of-stale-pair
found-by: stale-reads

cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register, keys: 3, ops-per-key: 100 } }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 20s }

faults:
  - disk: { nodes: [n3], error: { slow-syncs: 50ms }, at: 0s, lasting: 1s }
