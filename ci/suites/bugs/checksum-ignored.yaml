# Bug: blocks are read without verifying their checksums, so flipped bits reach clients.
suite: checksum-ignored
about: >-
  Two nodes, N=2 R=1 W=2, with long values in tables. Now and then a bit flips in a table of one node, and
  reads there return a value that was never written.

bug: checksum-ignored
found-by: lost-writes

cluster:
  nodes: 2
  timeout: 200ms
  memtable-bytes: 4000
  keyspaces:
    latest: { policy: lww, n: 2, r: 1, w: 2 }

workloads:
  # Mostly reads, because a corrupted value that was overwritten is never read.
  - workload:
      register:
        keyspace: latest
        keys: 12
        ops-per-key: 10000
        read-ratio: 0.98
        long-values: true
        checkers: [lost-writes, convergence]
    clients: 8
    placement: per-node
    rate: 800

phases: { warm-up: 500ms, faults: 3200ms, recovery: 200ms, quiesce: 5s }

faults:
  - corruption: { files: table, every: 200ms, lasting: 200ms }
