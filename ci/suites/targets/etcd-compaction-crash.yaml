# Before 3.4.32 or 3.5.14, etcd's revision can decrease after a crash during compaction (issue 17780).
suite: etcd-compaction-crash
about: >-
  One nearly idle etcd member, which is killed while it compacts its whole history. Revisions must never decrease.

cluster:
  nodes: 1
  target:
    like: etcd
    # A compaction takes several transactions, and a restart is fast.
    environment:
      ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: "2"
      ETCD_HEARTBEAT_INTERVAL: "10"
      ETCD_ELECTION_TIMEOUT: "50"

workloads:
  - workload: { watch: { keys: 1, progress-ratio: 0, compact-ratio: 0 } }
    clients: 2
    rate: 4

phases: { warm-up: 1s, faults: 90s, recovery: 3s, quiesce: 20s }

faults:
  - crash-point:
      run:
        - sh
        - -ec
        - |
          ask() { curl -sSf --data "$2" "http://{{ip}}:{{port}}/v3/kv/$1"; }
          revision=$(ask range '{"key":"AA=="}' | sed 's/.*"revision":"\([0-9]*\)".*/\1/')
          ask compaction "{\"revision\":$revision,\"physical\":true}"
      # A transaction has two fsyncs. The first one schedules the compaction, and the second deletes a batch.
      operations: [fsync]
      files: snap/db
      nth: 4
      every: 1200ms
      lasting: 400ms
