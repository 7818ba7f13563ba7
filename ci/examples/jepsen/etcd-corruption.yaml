# The file faults of jepsen-io/etcd, which cannot share a run with membership changes.
suite: jepsen-etcd-corruption
cluster:
  nodes: 5
  target:
    like: etcd
workloads:
  - { workload: { append: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { rw-register: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { watch: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { lock: { checkers: [mutual-exclusion, fencing] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 2m, recovery: 15s, quiesce: 2m }
faults:
  - file-corruption: { nodes: [n1], files: "*.wal", at: 0s, lasting: 3s }
  - file-corruption: { nodes: [n2], files: snap/*, at: 50s, lasting: 3s }
  - file-corruption: { nodes: [n1], files: "*.wal", mode: truncation, at: 100s, lasting: 3s }
