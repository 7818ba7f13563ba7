# The file faults of jepsen-io/nats, which cannot share a run with membership changes.
# Any file of a minority can be hit. To select one kind, add `files: "*.blk"`, or *.db, *.idx, *.inf, *.sum or snap*.
suite: jepsen-nats-corruption
cluster:
  nodes: 5
  target:
    like: nats
workloads:
  - { workload: { set: { checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 1m, recovery: 15s, quiesce: 2m }
faults:
  - file-corruption: { nodes: [n1, n2], mode: bit-flip, every: 15s, lasting: 3s }
  - file-corruption: { nodes: [n1, n2], mode: truncation, every: 15s, lasting: 3s }
  - file-corruption: { nodes: [n1, n2], mode: old-copy, every: 15s, lasting: 3s }
  - kill: { every: 15s, lasting: 3s }
