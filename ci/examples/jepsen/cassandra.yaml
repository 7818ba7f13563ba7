# The Cassandra tests of scalar-labs/scalar-jepsen. The keyspace tells the client how to store a set.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-cassandra
cluster:
  nodes: 6
  spares: 1
  target:
    start: [cassandra, -f, "-Dcassandra.config=file://{{home}}/cassandra.yaml"]
    port: 9042
    membership:
      list: [nodetool, -h, "{{ip}}", status]
      leave: [nodetool, -h, "{{subject.ip}}", decommission]
      remove: [nodetool, -h, "{{ip}}", assassinate, "{{subject.ip}}"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { keyspace: lwt, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { counter: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: set, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: map, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: batch, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
timeouts: { startup: 3m, setup: 3m, command: 20s }
faults:
  - command: { run: [nodetool, -h, "{{ip}}", flush], every: 30s, lasting: 5s }
  - command: { run: [nodetool, -h, "{{ip}}", compact], every: 30s, lasting: 5s }
  - join: { every: 1m, lasting: 20s }
  - leave: { every: 1m, lasting: 20s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
