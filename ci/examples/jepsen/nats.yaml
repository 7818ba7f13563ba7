# jepsen-io/nats with the faults partition, pause, kill, clock and packet.
suite: jepsen-nats
cluster: { nodes: 5, target: nats }
workloads:
  - { workload: { set: { read-ratio: 0, adds: blind, ops-per-key: 1000, checkers: [lost-writes] } }, clients: 15, rate: 200, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 5s, faults: 2m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, connect: 1m, final-reads: 2m }
faults:
  - partition: { shapes: [isolate, halves], every: 5s, lasting: 5s }
  - impair: { links: [isolate, halves, shatter], how: { delay: 100ms, jitter: 50ms }, every: 5s, lasting: 5s }
  - clock:
      skews: [{ offset: { by: -30s } }, { offset: { by: 2m } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }]
      every: 5s
      lasting: 5s
  - scenario:
      at: 0s
      lasting: 120s
      repeat: true
      steps:
        - start: { kill: {} }
        - sleep: 5s
        - start: { pause: { at-once: majority } }
        - sleep: 5s
        - stop: kill
        - sleep: 5s
        - stop: pause
        - sleep: 5s
        - start: { pause: {} }
        - sleep: 5s
        - start: { kill: { at-once: all } }
        - sleep: 5s
        - stop: pause
        - sleep: 5s
        - stop: kill
        - sleep: 5s
        - start: { kill: { at-once: majority } }
        - sleep: 5s
        - start: { pause: { at-once: all } }
        - sleep: 5s
        - stop: kill
        - sleep: 5s
        - stop: pause
        - sleep: 5s
