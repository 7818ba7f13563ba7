# jepsen-io/nats with its file faults and kill. Any file of a minority can be hit.
# To select one kind, add `files: "*.blk"`, or *.db, *.idx, *.inf, *.sum or snap*.
suite: jepsen-nats-corruption
cluster: { nodes: 5, target: nats }
workloads:
  - { workload: { set: { read-ratio: 0, adds: blind, ops-per-key: 1000, checkers: [lost-writes] } }, clients: 15, rate: 200, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 5s, faults: 90s, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, connect: 15s, final-reads: 2m }
faults:
  # A corruption is cancelled unless the previous node has caught up, so they are far apart.
  - file-corruption: { nodes: [n1, n2], mode: bit-flip, at: 0s, lasting: 3s }
  - kill: { at: 15s, lasting: 5s }
  - file-corruption: { nodes: [n1, n2], mode: truncation, at: 30s, lasting: 5s }
  - kill: { at-once: majority, at: 50s, lasting: 5s }
  - file-corruption: { nodes: [n1, n2], mode: old-copy, at: 72s, lasting: 5s }
  - kill: { at-once: all, at: 84s, lasting: 5s }
