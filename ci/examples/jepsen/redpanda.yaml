# jepsen-io/redpanda, without Kafka transactions and consumer groups.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-redpanda
cluster:
  nodes: 6
  spares: 1
  target:
    start: [redpanda, --redpanda-cfg, "{{home}}/redpanda.yaml"]
    port: 9092
    fail-on-log: ["Assert failure"]
    membership:
      list: [curl, -fsS, "http://{{ip}}:9644/v1/brokers"]
      remove: [curl, -fsS, -X, PUT, "http://{{ip}}:9644/v1/brokers/{{subject.number}}/decommission"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { log: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { max-length: 1 } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - join: { every: 1m, lasting: 20s }
  - leave: { every: 1m, lasting: 20s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
