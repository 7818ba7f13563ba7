# Bug: a node keeps old records of keys it is not a replica of, and brings them back when it is one again.
suite: handed-over-kept
about: >-
  Three nodes, N=3 R=2 W=2. All are stopped, and start with N=2: each key then has a node that is not a replica of
  it and hands its record over. Keys are deleted, and their tombstones removed. With N=3 again, the third node must
  not have the deleted values.

bug: handed-over-kept
found-by: resurrection

cluster:
  nodes: 3
  timeout: 300ms
  reap-every: 200ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload:
      register:
        keyspace: register
        keys: 60
        ops-per-key: 10
        read-ratio: 0.2
        delete-ratio: 0.2
        checkers: [resurrection, lost-writes, convergence]
    clients: 6
    rate: 400

phases: { warm-up: 500ms, faults: 5s, recovery: 500ms, quiesce: 10s }

faults:
  - reconfigure: { keyspaces: { register: { n: 2, r: 2, w: 1 } }, at: 300ms, lasting: 100ms }
  - reconfigure: { keyspaces: { register: { n: 3, r: 2, w: 2 } }, at: 4s, lasting: 100ms }
