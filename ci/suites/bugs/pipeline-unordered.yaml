# Bug: pipelined commands on different linearizable keys run concurrently.
suite: pipeline-unordered
about: >-
  Three nodes, N=3 R=2 W=2, and no faults. A second client reads the keys of a running pipeline, and sees a later
  command take effect before an earlier one.

bug: pipeline-unordered
found-by: pipelines

cluster:
  nodes: 3
  keyspaces:
    pipeline: { policy: register, n: 3, r: 2, w: 2 }

workloads:
  - workload: { pipeline: { observe-ratio: 0.7 } }
    clients: 6
    rate: 600

phases: { warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 20s }
