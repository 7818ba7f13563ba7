# Bug: a half-written record at the end of the log is replayed.
suite: torn-tail-replayed
about: >-
  One node with the only copy. It crashes in the middle of a write to its log. After the restart it returns the
  written half, padded with zeros, as a value.

bug: torn-tail-replayed
found-by: lost-writes

cluster:
  nodes: 1
  sync: always
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  # Long values, so that half of a record is half of a value. Mostly reads, so that it is read before it is
  # overwritten.
  - workload: { register: { keyspace: register, keys: 20, ops-per-key: 10000, read-ratio: 0.8, long-values: true } }
    clients: 4
    rate: 400

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 5s }

faults:
  - crash-at: { points: [log-torn], at: 0s, lasting: 100ms }
  - crash-at: { points: [log-torn], at: 500ms, lasting: 100ms }
