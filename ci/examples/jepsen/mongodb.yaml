# jepsen-io/mongodb on a replica set, with the faults pause, kill, partition and clock.
# As in its list-append-multi-node, `handoff` spreads each transaction over three drivers.
suite: jepsen-mongodb
cluster:
  nodes: 5
  target:
    like: mongodb
    fail-on-log: ['"s":"F"']
    client: { command: [sh, -c, 'PYTHONPATH="$0:$PYTHONPATH" exec python3 -B mongodb_handoff_client.py', "{{clients}}"] }
workloads:
  - { workload: { append: { checkers: [strong-snapshot-isolation, lost-writes] } }, clients: 5, rate: 500, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { append: { keyspace: handoff, checkers: [strong-snapshot-isolation, lost-writes] } }, clients: 5, rate: 500, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 10s, faults: 150s, recovery: 30s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s, connect: 20s, final-reads: 1m }
faults:
  - partition: { shapes: [isolate, halves, majority-ring], every: 3s, lasting: 2s }
  - partition: { shapes: [isolate], nodes: leader, every: 18s, lasting: 2s }
  - clock:
      skews: [{ offset: { by: -30s } }, { offset: { by: 2m } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }]
      every: 2s
      lasting: 2s
  - scenario:
      at: 0s
      lasting: 60s
      repeat: true
      steps:
        - start: { pause: { nodes: leader } }
        - sleep: 2s
        - start: { kill: {} }
        - sleep: 2s
        - stop: pause
        - sleep: 2s
        - stop: kill
        - sleep: 2s
        - start: { kill: { at-once: majority } }
        - sleep: 2s
        - start: { pause: { at-once: all } }
        - sleep: 2s
        - stop: kill
        - sleep: 2s
        - stop: pause
        - sleep: 2s
  - scenario:
      at: 61s
      lasting: 89s
      repeat: true
      steps:
        - start: { kill: { nodes: leader } }
        - sleep: 2s
        - start: { pause: { at-once: majority } }
        - sleep: 2s
        - stop: kill
        - sleep: 2s
        - stop: pause
        - sleep: 2s
        - start: { pause: {} }
        - sleep: 2s
        - start: { kill: { at-once: all } }
        - sleep: 2s
        - stop: pause
        - sleep: 2s
        - stop: kill
        - sleep: 2s
