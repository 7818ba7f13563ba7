suite: gate
cluster:
  nodes: 1
  target:
    program: ./known_delay.py
    start: [python3, "{{program}}", "{{ip}}", "{{port}}"]
    client: redis
bench: { mix: c, rates: [700], records: 10, connections: 64, warm-up: 200ms, duration: 2s }
