# Bug: after a restart, hints are numbered from zero again and overwrite older ones on disk.
suite: hint-numbers-reused
about: >-
  Two nodes, one copy of each key, sloppy quorums. While n2 is down, its fallback replica n1 is killed twice. The
  hints that it took before the first kill must survive the second.

bug: hint-numbers-reused
found-by: lost-writes

cluster:
  nodes: 2
  timeout: 200ms
  keyspaces:
    latest: { policy: lww, n: 1, r: 1, w: 1, quorum: sloppy }

workloads:
  - workload: { register: { keyspace: latest, ops-per-key: 3, read-ratio: 0.1, checkers: [lost-writes] } }
    clients: 6
    placement: { nodes: [n1] }
    rate: 200

phases: { warm-up: 300ms, faults: 3500ms, recovery: 200ms, quiesce: 20s }

faults:
  - kill: { nodes: [n2], at: 0s, lasting: 3500ms }
  - kill: { nodes: [n1], at: 700ms, lasting: 100ms }
  - kill: { nodes: [n1], at: 2800ms, lasting: 100ms }
