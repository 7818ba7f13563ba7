# Bug: writes are acknowledged before their fsync, so a power loss discards them.
suite: ack-before-sync
about: >-
  One node with the only copy. It loses power, and with it writes that were acknowledged but not yet synced.

bug: ack-before-sync
found-by: lost-writes

cluster:
  nodes: 1
  sync: always
  keyspaces:
    set: { policy: siblings, n: 1, r: 1, w: 1 }

workloads:
  - workload: { set: { keyspace: set } }
    clients: 4
    rate: 400

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 5s }

faults:
  - power-loss: { at: 300ms, lasting: 50ms }
  - power-loss: { at: 800ms, lasting: 50ms }
