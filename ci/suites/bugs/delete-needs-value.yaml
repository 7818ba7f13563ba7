# Bug: DEL writes no tombstone if its read finds nothing.
suite: delete-needs-value
about: >-
  Three nodes, N=3 R=1 W=1, and one is isolated. A key is written through one node and deleted through another,
  which has not received it yet.

bug: delete-needs-value
found-by: lost-writes

cluster:
  nodes: 3
  keyspaces:
    register: { policy: lww, n: 3, r: 1, w: 1 }

workloads:
  - workload:
      register: { ops-per-key: 2, read-ratio: 0.1, delete-ratio: 0.5, checkers: [lost-writes, convergence] }
    clients: 6
    placement: per-node
    rate: 300

phases: { warm-up: 300ms, faults: 1s, recovery: 300ms, quiesce: 20s }

faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 1s }
