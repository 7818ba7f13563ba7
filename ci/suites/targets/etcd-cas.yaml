# The test of Jepsen's tutorial. Expected verdict: valid.
suite: etcd-cas
about: >-
  Reads, writes and compare-and-sets on three members of etcd, while the network is partitioned.

cluster:
  nodes: 3
  target: etcd

workloads:
  - workload: { cas-register: {} }
    clients: 6
    rate: 300
    arrivals: poisson

phases: { warm-up: 1s, faults: 12s, recovery: 2s, quiesce: 30s }

faults:
  - partition: { shapes: [isolate, halves, bridge], every: 2s, lasting: 2s }
