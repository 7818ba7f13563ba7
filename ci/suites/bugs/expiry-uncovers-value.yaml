# Bug: a replica answers reads as if an expired record did not exist.
suite: expiry-uncovers-value
about: >-
  Three nodes, N=3 R=2 W=2. While n3 is down, values expire on the others. When it returns, its older values
  win against replicas that report no record.

bug: expiry-uncovers-value
found-by: resurrection

cluster:
  nodes: 3
  timeout: 300ms
  # Hints would repair n3 before it is read.
  hint-bytes: 1
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload:
      register: { keys: 30, delete-ratio: 0.5, expiry: true, checkers: [resurrection, convergence] }
    clients: 6
    rate: 400

phases: { warm-up: 500ms, faults: 600ms, recovery: 700ms, quiesce: 4s }

faults:
  - kill: { nodes: [n3], at: 0s, lasting: 500ms }
