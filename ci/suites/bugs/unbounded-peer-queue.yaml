# Bug: a link between nodes takes every request, and sends it even after its deadline. A metastable failure.
# As a benchmark: schism bench unbounded-peer-queue --mix update=1 --value-bytes 4000 --records 100 --rates 60 --spike 1000
suite: unbounded-peer-queue
about: >-
  Three nodes, N=3 R=2 W=2, on slow links. For three seconds the clients ask for far more than the links carry. The
  late requests and their hints then fill the links, and later requests time out behind them.

bug: unbounded-peer-queue
found-by: uninterrupted

cluster:
  nodes: 3
  timeout: 500ms
  sync: 1s
  lan: { rate: 4000000 }
  keyspaces:
    register: { policy: lww, n: 3, r: 2, w: 2 }

workloads:
  - workload: { register: { read-ratio: 0.0, long-values: true, ops-per-key: 200, checkers: [uninterrupted] } }
    clients: 600
    rate: { 0s: 40, 1s: 40, 1100ms: 1200, 4s: 1200, 4100ms: 40 }

phases: { warm-up: 1s, faults: 3500ms, recovery: 4500ms, quiesce: 15s }

waive: [{ gap: low-load, reason: the load exceeds the capacity of the link on purpose }]
