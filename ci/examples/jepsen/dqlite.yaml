# canonical/jepsen.dqlite.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-dqlite
cluster:
  nodes: 6
  spares: 1
  target:
    start: [./app, -dir, "{{data}}", -node, "{{ip}}"]
    port: 8080
    fail-on-log: [Assertion]
    membership:
      list: [python3, client.py, members, "{{ip}}"]
      add: [python3, client.py, add, "{{ip}}", "{{subject.ip}}"]
      remove: [python3, client.py, remove, "{{ip}}", "{{subject.ip}}"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { append: {} }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { bank: { checkers: [constant-sum] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { set: { checkers: [set, stale-reads] } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - restart: { every: 2m, lasting: 10s }
  - join: { every: 1m, lasting: 20s }
  - leave: { every: 1m, lasting: 20s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - impair: { like: flaky, every: 30s, lasting: 5s }
  - disk: { error: full, every: 30s, lasting: 5s }
