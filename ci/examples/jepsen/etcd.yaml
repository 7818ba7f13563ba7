# jepsen-io/etcd with the faults admin, member, pause, kill, partition and clock. The clients of `watch` compact the store.
suite: jepsen-etcd
cluster:
  nodes: 6
  spares: 1
  target:
    like: etcd
    fail-on-log: ["^panic: ", '"level":"(fatal|panic)"']
workloads:
  - { workload: { append: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { rw-register: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { cas-register: {} }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { set: { checkers: [set, stale-reads] } }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
  - { workload: { watch: { progress-ratio: 0, compact-ratio: 0.003 } }, clients: 5, rate: 40, arrivals: poisson, placement: per-node, timeout: 5s }
phases: { warm-up: 6s, faults: 2m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - command: { action: defragment, every: 8s, lasting: 2s }
  - partition: { shapes: [halves, majority-ring], every: 10s, lasting: 5s }
  - partition: { shapes: [isolate], nodes: leader, every: 25s, lasting: 5s }
  - clock:
      skews: [{ offset: { by: -30s } }, { offset: { by: 2m } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }]
      every: 5s
      lasting: 5s
  - scenario:
      at: 0s
      lasting: 40s
      repeat: true
      steps:
        - start: { pause: { nodes: leader } }
        - sleep: 5s
        - start: { kill: { at-once: all } }
        - sleep: 5s
        - stop: pause
        - sleep: 5s
        - stop: kill
        - sleep: 5s
        - await: recovery
  - scenario:
      at: 41s
      lasting: 40s
      repeat: true
      steps:
        - start: { kill: { nodes: leader } }
        - sleep: 5s
        - start: { pause: { at-once: all } }
        - sleep: 5s
        - stop: kill
        - sleep: 5s
        - stop: pause
        - sleep: 5s
        - await: recovery
  - join: { at: 83s, lasting: 18s }
  - remove: { at: 102s, lasting: 18s }
