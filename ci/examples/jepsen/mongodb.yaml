# jepsen-io/mongodb, on a replica set. As in its list-append-multi-node, `handoff` spreads each transaction over three
# drivers that connect to the same node. Only the workloads were run, on one node and without faults.
suite: jepsen-mongodb
cluster:
  nodes: 5
  target:
    like: mongodb
    fail-on-log: ["[Ff]atal"]
    client: { command: [sh, -c, 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B mongodb_handoff_client.py', "{{clients}}"] }
workloads:
  - { workload: { append: { checkers: [strong-snapshot-isolation] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: handoff, checkers: [strong-snapshot-isolation] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - partition: { shapes: [isolate], nodes: leader, every: 1m, lasting: 5s }
  - kill: { nodes: leader, every: 1m, lasting: 5s }
  - kill: { at-once: majority, every: 1m, lasting: 5s }
  - pause: { nodes: leader, every: 1m, lasting: 5s }
  - pause: { at-once: majority, every: 1m, lasting: 5s }
  - power-loss: { at-once: all, every: 1m, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
