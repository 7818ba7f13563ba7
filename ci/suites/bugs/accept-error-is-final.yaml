# Bug: a node stops listening for other nodes when an accept fails.
suite: accept-error-is-final
about: >-
  Three nodes, N=3 R=2 W=2. n2 starts and connects to n1 while n1 can open no files. Afterwards the others must
  reach n1 again, and deliver their hints.

bug: accept-error-is-final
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
    placement: per-node
    rate: 100

phases: { warm-up: 300ms, faults: 2s, recovery: 500ms, quiesce: 8s }

faults:
  - kill: { nodes: [n2], at: 0s, lasting: 800ms }
  - out-of-files: { nodes: [n1], at: 400ms, lasting: 1500ms }
