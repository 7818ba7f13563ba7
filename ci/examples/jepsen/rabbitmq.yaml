# rabbitmq/jepsen: a quorum queue with a replica on each node. The original uses one shape of partition in each run.
suite: jepsen-rabbitmq
cluster:
  nodes: 5
  target:
    like: rabbitmq
    files: { more.conf: "quorum_queue.initial_cluster_size = 5" }
    environment:
      RABBITMQ_SERVER_ERL_ARGS: +S 2 +sbwt none +sbwtdcpu none +sbwtdio none -setcookie schism -kernel net_ticktime 15
workloads:
  - { workload: { queue: { read-ratio: 0.5 } }, clients: 5, rate: 50, placement: per-node, timeout: 5s }
phases: { warm-up: 10s, faults: 50s, recovery: 20s, quiesce: 2m }
timeouts: { startup: 5m, setup: 3m, command: 20s }
faults:
  - partition: { shapes: [halves], at: 0s, lasting: 10s }
  - partition: { shapes: [majority-ring], at: 20s, lasting: 10s }
  - partition: { shapes: [isolate], at: 40s, lasting: 10s }
