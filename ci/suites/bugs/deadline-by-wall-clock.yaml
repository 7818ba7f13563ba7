# Bug: deadlines use the wall clock. When a fast clock is set back, new requests count as late.
suite: deadline-by-wall-clock
about: >-
  Two nodes, N=2 R=2 W=1. The clock of one is a minute ahead for half a second. After it is corrected, each
  request of its clients seems to have begun a minute ago.

bug: deadline-by-wall-clock
found-by: liveness

cluster:
  nodes: 2
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: 1 }

workloads:
  - workload: { register: { keyspace: register, checkers: [linearizability, liveness] } }
    clients: 4
    placement: per-node
    rate: 200

phases: { warm-up: 200ms, faults: 500ms, recovery: 2s, quiesce: 20s }
# With the bug, the final probes would wait out the whole minute.
timeouts: { recovery: 5s }

faults:
  - clock: { skews: [{ offset: { by: 60s } }], at: 0s, lasting: 500ms }
