# Bug: hints keep their owner when the membership changes.
suite: hints-not-readdressed
about: >-
  Three members, N=3 R=2 W=2. One is lost and replaced while clients write. The hints that it left must go to its
  replacement.

bug: hints-not-readdressed
found-by: recovery
must-recover: true

cluster:
  nodes: 4
  spares: 1
  timeout: 300ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 100

phases: { warm-up: 300ms, faults: 8s, recovery: 200ms, quiesce: 10s }

faults:
  - replace: { at: 0s, lasting: 8s }
