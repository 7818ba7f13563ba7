# The partition scenarios of databendlabs/openraft. Both assume that n1 is the leader.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-openraft-liveness
cluster:
  nodes: 5
  target:
    start: [./raft-kv, --id, "{{number}}", --addr, "{{ip}}:{{port}}"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { checkers: [linearizability, uninterrupted] } }, clients: 5, rate: 20, timeout: 1s }
phases: { warm-up: 10s, faults: 45s, recovery: 15s, quiesce: 2m }
faults:
  # Two leaves: n4 reaches only n2, and n5 only n1.
  - partition: { groups: [[n4], [n1, n3, n5]], at: 0s, lasting: 20s }
  - partition: { groups: [[n5], [n2, n3]], at: 0s, lasting: 20s }
  # A bridge: n1 reaches only n2, and n5 is isolated.
  - partition: { groups: [[n1], [n3, n4]], at: 30s, lasting: 10s }
  - partition: { groups: [[n5], [n1, n2, n3, n4]], at: 30s, lasting: 10s }
