suite: ack-before-fsync
about: The server acknowledges a write, and then syncs it.
found-by: lost-writes
cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=ack-before-fsync]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { set: { read-ratio: 0.1 } }, clients: 2, rate: 100, timeout: 5s }
phases: { warm-up: 1s, faults: 20s, recovery: 2s, quiesce: 10s }
faults:
  - disk: { error: { slow-syncs: 200ms }, power-loss: true, every: 1500ms, lasting: 1s }
