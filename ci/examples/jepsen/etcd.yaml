# jepsen-io/etcd. The clients of `watch` compact the store. As in Jepsen, locks may violate mutual exclusion.
# Older releases, such as 3.4.16, also violate `watch`.
suite: jepsen-etcd
cluster:
  nodes: 5
  spares: 1
  target:
    like: etcd
    fail-on-log: ["^panic: ", '"level":"(fatal|panic)"']
workloads:
  - { workload: { append: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { rw-register: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { watch: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { lock: { checkers: [mutual-exclusion, fencing] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 1m, recovery: 15s, quiesce: 2m }
faults:
  - command: { run: [curl, -fsS, -d, "{}", "http://{{ip}}:{{port}}/v3/maintenance/defragment"], every: 10s, lasting: 2s }
  - join: { at: 0s, lasting: 15s }
  - partition: { shapes: [isolate, halves, majority-ring], at: 15s, lasting: 5s }
  - kill: { at: 22s, lasting: 3s }
  - pause: { at: 28s, lasting: 4s }
  - power-loss: { at: 34s, lasting: 3s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], at: 42s, lasting: 4s }
  - remove: { at: 46s, lasting: 14s }
