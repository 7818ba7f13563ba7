# Bug: a hint is deleted once a single replica has it, although the disk with its second copy was lost.
suite: hint-for-one
about: >-
  Five nodes, N=3 R=2 W=2, sloppy quorums. All replicas of some keys are down, and fallback replicas store writes
  with W=2. One fallback replica loses its disk. The replicas return, and one of them receives the hints of the
  other fallback replica. Once every node reports that it has caught up, that replica loses its disk.

bug: hint-for-one
found-by: lost-writes

cluster:
  nodes: 5
  sync: always
  timeout: 300ms
  keyspaces:
    cart: { policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy }

workloads:
  - workload: { set: { keyspace: cart, keys: 4000, checkers: [lost-writes] } }
    clients: 8
    placement: { nodes: [n4] }
    # At higher rates a busy machine catches up later, and most runs then lose nothing.
    rate: 60

phases: { warm-up: 200ms, faults: 7500ms, recovery: 200ms, quiesce: 20s }

faults:
  - kill: { nodes: [n1, n2, n3], at-once: all, at: 0s, lasting: 2s }
  - wipe: { nodes: [n4], at: 1200ms, lasting: 100ms }
  # This waits until n4 has caught up, which takes seconds on a busy machine.
  - wipe: { nodes: [n2], at: 2300ms, lasting: 5s }
