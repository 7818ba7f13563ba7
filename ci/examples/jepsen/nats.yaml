# jepsen-io/nats. The membership commands were never run, and need a system account in nats.conf.
suite: jepsen-nats
cluster:
  nodes: 6
  spares: 1
  target:
    like: nats
    membership:
      list: [nats, --server, "sys:sys@{{ip}}:{{port}}", server, report, jetstream]
      remove: [nats, --server, "sys:sys@{{ip}}:{{port}}", server, cluster, peer-remove, --force, "{{subject.node}}"]
workloads:
  - { workload: { set: { checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - join: { every: 1m, lasting: 20s }
  - remove: { every: 1m, lasting: 20s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
  - impair: { how: { delay: 100ms, jitter: 50ms }, every: 30s, lasting: 5s }
  - power-loss: { every: 30s, lasting: 5s }
