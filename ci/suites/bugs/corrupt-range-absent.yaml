# Bug: a replica reads the keys that corruption has taken from it as absent.
suite: corrupt-range-absent
about: >-
  Three nodes, N=3 R=1 W=3. A table of one node loses its end, and the node is restarted. Until it has fetched the
  keys of that table again, it answers that they do not exist.

bug: corrupt-range-absent
found-by: linearizability

cluster:
  nodes: 3
  timeout: 500ms
  memtable-bytes: 4000
  keyspaces:
    register: { policy: register, n: 3, r: 1, w: 3 }

workloads:
  # Mostly reads, so that the last value of most keys is in a table.
  - workload:
      register: { keys: 30, ops-per-key: 10000, read-ratio: 0.9, long-values: true }
    clients: 6
    placement: per-node
    rate: 600

phases: { warm-up: 1s, faults: 4s, recovery: 200ms, quiesce: 10s }

faults:
  - file-corruption: { files: "/table*", mode: truncation, every: 1s, lasting: 100ms }
