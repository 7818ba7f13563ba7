suite: forgets-idle-keys
about: The server drops lists that were not used for a second, which serializability allows.
found-by: lost-writes
cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=forgets-idle-keys]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { append: { isolation: serializable, keys: 2, writes-per-key: 8 } }, clients: 2, rate: 50, timeout: 5s }
phases: { warm-up: 4s, faults: 0s, recovery: 0s, quiesce: 10s }
