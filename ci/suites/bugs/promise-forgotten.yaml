# Bug: a replica accepts a ballot below its promise.
suite: promise-forgotten
about: >-
  Three nodes with per-key consensus and 2 ms between them. Clients of all nodes compete for a key.
  A proposer that was overtaken still gets its write accepted, so two of them succeed on one value.

bug: promise-forgotten
found-by: linearizability

cluster:
  nodes: 3
  sync: 100ms
  keyspaces:
    cas-register: { policy: consensus, n: 3, r: 2, w: 2 }

workloads:
  - workload: { cas-register: { keys: 1, ops-per-key: 20, read-ratio: 0.2 } }
    clients: 6
    placement: per-node
    rate: 400

phases: { warm-up: 200ms, faults: 1s, recovery: 200ms, quiesce: 10s }

faults:
  - impair: { how: { delay: 2ms }, at: 0s, lasting: 1s }
