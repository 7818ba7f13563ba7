# Bug: when a connection breaks, the last request on it is reported as never sent.
suite: last-sent-is-unsent
about: >-
  The only replica crashes after it has stored a write, and before it answers the coordinator. That write must not
  fail as definite, because it is read later.

bug: last-sent-is-unsent
found-by: linearizability

cluster:
  nodes: 2
  timeout: 300ms
  weights: { n2: 0 }
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }

workloads:
  - workload: { register: { keyspace: register, keys: 20, read-ratio: 0.8 } }
    clients: 1
    placement: { nodes: [n2] }
    rate: 200

phases: { warm-up: 200ms, faults: 3s, recovery: 500ms, quiesce: 20s }

faults:
  - crash-at: { nodes: [n1], points: [log-synced], every: 600ms, lasting: 300ms }
