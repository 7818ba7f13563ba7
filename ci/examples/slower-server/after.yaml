# Two builds of a server, of which the second has 10 % more work: schism compare before.yaml after.yaml
suite: after
cluster:
  nodes: 1
  target: { start: [python3, server.py, "{{ip}}", "{{port}}", "2200"], client: redis }
bench: { mix: c, records: 10, connections: 1, rates: [closed-loop], warm-up: 20ms, duration: 100ms }
