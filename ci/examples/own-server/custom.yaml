# Operations and a checker of your own: schism run custom.yaml
suite: own-operations
about: >-
  Clients store and fetch documents. A fetch can miss a document whose write was acknowledged.

found-by: command

cluster:
  nodes: 1
  target:
    start: [python3, server.py, "{{ip}}:{{port}}"]
    client: { command: [python3, document_client.py] }

workloads:
  - workload:
      custom:
        keys: 1
        ops-per-key: 6
        operations:
          - { name: put-document, value: { revision: $unique, colour: { $one-of: [red, blue] } } }
          - { name: get, weight: 2, final: true }
        check-command: [python3, check.py]
    clients: 2
    rate: 400

phases: { warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 5s }
