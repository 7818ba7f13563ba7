suite: no-directory-fsync
about: The server renames a synced file, but does not sync the directory.
found-by: linearizability
cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}", "{{members[0].ip}}", "{{data}}", --defect=no-directory-fsync]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { register: { keys: 1, read-ratio: 0.85, ops-per-key: 5000 } }, clients: 1, rate: 50, timeout: 5s }
phases: { warm-up: 1s, faults: 20s, recovery: 2s, quiesce: 10s }
faults:
  - power-loss: { every: 1s, lasting: 50ms }
