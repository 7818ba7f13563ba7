suite: reload
cluster: { nodes: 2, target: counter }
workloads:
  - { workload: { increments: {} }, clients: 3, rate: 50, timeout: 5s }
phases: { warm-up: 1s, faults: 2s, recovery: 1s, quiesce: 10s }
faults:
  - reload: { nodes: role:storage, at: 500ms, lasting: 1s }
