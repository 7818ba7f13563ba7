# Garage. `layout COUNT` gives the data to that many random nodes, and makes the others gateways.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-garage
cluster:
  nodes: 6
  target:
    start: [garage, -c, "{{home}}/garage.toml", server]
    port: 3900
    client: { command: [python3, client.py] }
workloads:
  - { workload: { register: { keyspace: reg1, delete-ratio: 0.2, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { register: { keyspace: reg2, checkers: [stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: set1, checkers: [lost-writes] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { keyspace: set2, checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - command:
      run: [python3, client.py, layout, "3", "{{ip}}"]
      undo: [python3, client.py, layout, "6", "{{ip}}"]
      every: 15s
      lasting: 10s
  - partition: { shapes: [halves], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
