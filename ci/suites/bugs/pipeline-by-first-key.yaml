# Bug: pipelined commands are checked for conflicts by their first keys only.
suite: pipeline-by-first-key
about: >-
  Three nodes, N=3 R=2 W=2, and no faults. A read in a pipeline overtakes a write of several keys before it.

bug: pipeline-by-first-key
found-by: pipelines

cluster:
  nodes: 3
  keyspaces:
    pipeline: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { pipeline: { keyspace: pipeline } }
    clients: 4
    rate: 100

phases: { warm-up: 1500ms, faults: 0s, recovery: 0s, quiesce: 20s }
