# A single etcd before 3.4.21 or 3.5.5 acknowledges writes before their fsync (issue 14370). Later releases: valid.
suite: etcd-single
about: >-
  One member of etcd, which loses its power again and again while its fsyncs are slow. Every acknowledged write must
  survive.

cluster:
  nodes: 1
  target: etcd

workloads:
  - workload: { set: { keyspace: set, read-ratio: 0.05 } }
    clients: 8
    rate: 200
    timeout: 3s

phases: { warm-up: 1s, faults: 40s, recovery: 3s, quiesce: 20s }

faults:
  - disk: { trouble: { slow-syncs: 30ms }, power-loss: true, every: 2s, lasting: 1s }
