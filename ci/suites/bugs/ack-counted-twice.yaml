# Bug: the acknowledgement of one fallback replica counts for two replicas. Then its disk is lost.
suite: ack-counted-twice
about: >-
  Three nodes, N=2 R=1 W=2, sloppy quorums. One node is partitioned, and is the fallback for both replicas of a key:
  its acknowledgement counts twice. Then it loses its disk, and the acknowledged writes are gone.

bug: ack-counted-twice
found-by: lost-writes

cluster:
  nodes: 3
  timeout: 200ms
  keyspaces:
    register: { policy: lww, n: 2, r: 1, w: 2, quorum: sloppy }

workloads:
  # Many keys with few writes each, because an overwrite hides a loss.
  - workload: { register: { keyspace: register, keys: 6, ops-per-key: 6, checkers: [lost-writes] } }
    clients: 12
    placement: { nodes: [n3] }

phases: { warm-up: 200ms, faults: 1500ms, recovery: 500ms, quiesce: 20s }

faults:
  - partition: { groups: [[n1, n2], [n3]], at: 0s, lasting: 1s }
  - wipe: { nodes: [n3], at: 700ms, lasting: 200ms }
