# Bug: a node does not raise its heartbeat above what the others remember of it.
suite: own-rumour-ignored
about: >-
  Three nodes. One loses its disk, and starts with a clock that is an hour behind, so that its heartbeats look older
  than those before. The others must mark it up again.

bug: own-rumour-ignored
found-by: recovery
must-recover: true

cluster:
  nodes: 3
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 100

phases: { warm-up: 300ms, faults: 2s, recovery: 1s, quiesce: 8s }

faults:
  - clock: { nodes: [n1], skews: [{ offset: { by: -1h } }], at: 0s, lasting: 2s }
  - wipe: { nodes: [n1], at: 300ms, lasting: 300ms }
