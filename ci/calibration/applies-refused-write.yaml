suite: applies-refused-write
about: The server applies writes that it reports as refused.
found-by: linearizability
cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=applies-refused-write]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { register: { keys: 1, read-ratio: 0.6 } }, clients: 2, rate: 100, timeout: 5s }
phases: { warm-up: 4s, faults: 0s, recovery: 0s, quiesce: 10s }
