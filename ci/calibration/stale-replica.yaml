suite: stale-replica
about: A replica that cannot reach the primary answers reads from its own copy.
found-by: stale-reads
cluster:
  nodes: 2
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=stale-replica]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { register: { keys: 1, read-ratio: 0.7 } }, clients: 4, placement: per-node, rate: 50, timeout: 5s }
phases: { warm-up: 1s, faults: 5s, recovery: 2s, quiesce: 10s }
faults:
  - partition: { shapes: [isolate], at: 0s, lasting: 4s }
