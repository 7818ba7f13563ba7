suite: trusts-wall-clock
about: The server drops a write whose timestamp is older than that of the value.
found-by: stale-reads
cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=trusts-wall-clock]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { register: { keys: 2 } }, clients: 2, rate: 50, timeout: 5s }
phases: { warm-up: 1s, faults: 3s, recovery: 2s, quiesce: 10s }
faults:
  - clock: { skews: [{ offset: { by: -1h } }], at: 0s, lasting: 2s }
