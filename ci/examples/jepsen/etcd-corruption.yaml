# jepsen-io/etcd with the faults bitflip-wal, bitflip-snap, truncate-wal and kill. Only a minority is corrupted.
suite: jepsen-etcd-corruption
cluster: { nodes: 5, target: etcd }
workloads:
  - { workload: { append: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { rw-register: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { cas-register: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { set: { checkers: [set, stale-reads] } }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { watch: { progress-ratio: 0, compact-ratio: 0.003 } }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 5s, faults: 1m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - kill: { nodes: leader, at: 10s, lasting: 5s }
  - kill: { at-once: all, at: 40s, lasting: 5s }
  - file-corruption: { nodes: [n1, n2], files: "*.wal", every: 14s, lasting: 1s }
  - file-corruption: { nodes: [n1, n2], files: snap/*, every: 14s, lasting: 1s }
  - file-corruption: { nodes: [n1, n2], files: "*.wal", mode: truncation, every: 14s, lasting: 1s }
