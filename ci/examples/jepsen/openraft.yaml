# databendlabs/openraft. Set a low snapshot threshold, so that killed and isolated followers need a snapshot.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-openraft
cluster:
  nodes: 6
  spares: 1
  target:
    start: [./raft-kv, --id, "{{number}}", --addr, "{{ip}}:{{port}}"]
    fail-on-log: ["panicked at"]
    leader: { command: [python3, client.py, is-leader, "{{ip}}"] }
    membership:
      list: [python3, client.py, members, "{{ip}}"]
      add: [python3, client.py, add, "{{ip}}", "{{subject.ip}}"]
      remove: [python3, client.py, remove, "{{ip}}", "{{subject.ip}}"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { append: { keyspace: append, keys: 5, max-length: 1, writes-per-key: 128 } }, clients: 5, rate: 20, timeout: 5s }
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - join: { every: 1m, lasting: 20s }
  - leave: { every: 1m, lasting: 20s }
  - partition: { shapes: [isolate, halves, majority-ring], every: 30s, lasting: 5s }
  - kill: { nodes: leader, every: 1m, lasting: 500ms }
  - kill: { every: 30s, lasting: 5s }
  - pause: { every: 30s, lasting: 5s }
  - clock: { skews: [{ offset: { by: -30s } }, { strobe: { by: 10s, back-to: 0s, every: 100ms } }], every: 30s, lasting: 5s }
  - impair: { like: slow, every: 1m, lasting: 5s }
  - impair: { like: flaky, every: 30s, lasting: 5s }
