# The workloads of etcd-locks.yaml under the faults of etcd-corruption.yaml.
# Never run: client.py is left to you.
suite: jepsen-etcd-locks-corruption
cluster:
  nodes: 5
  target:
    like: etcd
    fail-on-log: ["^panic: ", '"level":"(fatal|panic)"']
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { keyspace: lock-set, checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: lock-etcd-set, checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 2m, recovery: 15s, quiesce: 2m }
faults:
  - file-corruption: { nodes: [n1], files: "*.wal", at: 0s, lasting: 3s }
  - file-corruption: { nodes: [n2], files: snap/*, at: 50s, lasting: 3s }
  - file-corruption: { nodes: [n1], files: "*.wal", mode: truncation, at: 100s, lasting: 3s }
