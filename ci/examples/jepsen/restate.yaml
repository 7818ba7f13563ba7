# restatedev/jepsen. Its variants for storage services change only the server's settings: select one with STORE.
# Cloud services need `cluster.hosts`, and your BUCKET or TABLE, region and credentials in `environment`.
# The server commands were never run, and client.py and the configuration are left to you.
suite: jepsen-restate
cluster:
  nodes: 5
  target:
    roles:
      - { name: objects, nodes: [n1], clients: false, start: [minio, server, "{{data}}", --address, "{{ip}}:{{port}}"] }
      - { name: service, nodes: [n2], clients: false, port: 9080, start: [node, services.js] }
      - name: server
        nodes: [n3, n4, n5]
        port: 8080
        environment: { STORE: replicated, BUCKET: jepsen, TABLE: jepsen }
        files:
          start.sh: |
            m=RESTATE_METADATA_CLIENT_ s=RESTATE_WORKER__SNAPSHOTS_
            case $STORE in s3 | gcs | minio) export ${m}_TYPE=object-store ${m}_PATH=s3://$BUCKET/metadata ;; esac
            case $STORE in
              gcs) export ${m}_AWS_ENDPOINT_URL=https://storage.googleapis.com ;;
              minio) export ${m}_AWS_ENDPOINT_URL=http://{{roles.objects[0].ip}}:{{roles.objects[0].port}} ${m}_AWS_ALLOW_HTTP=true ;;
              dynamodb) export ${m}_TYPE=dynamo-db ${m}_TABLE=$TABLE ;;
              s3-snapshots) export ${s}_DESTINATION=s3://$BUCKET/snapshots ${s}_SNAPSHOT_INTERVAL_NUM_RECORDS=100 RESTATE_ADMIN__LOG_TRIM_CHECK_INTERVAL=1s ;;
            esac
            # After the `command` fault, the next restart loses the partition store and keeps the log.
            rm {{home|quote}}/drop-db && rm -r {{data|quote}}/*/db
            exec restate-server --base-dir {{data|quote}}
        start: [sh, "{{home}}/start.sh"]
        setup: [curl, -fsS, --json, '{ "uri": "http://{{roles.service[0].ip}}:9080" }', "http://{{ip}}:9070/deployments"]
    client: { command: [python3, client.py] }
workloads:
  - { workload: { cas-register: { keyspace: register-mds, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - { workload: { cas-register: { keyspace: register-vo, checkers: [linearizability] } }, clients: 5, rate: 20, timeout: 5s }
  - workload:
      custom:
        keyspace: set-mds
        checkers: [set, stale-reads]
        check-command: [python3, -B, check.py, recovered]
        operations: [{ name: add, value: $unique }, { name: read }]
    clients: 5
    rate: 20
    timeout: 5s
    placement: per-node
  - workload:
      custom:
        keyspace: set-vo
        checkers: [set, stale-reads]
        check-command: [python3, -B, check.py, recovered]
        operations: [{ name: add, value: $unique }, { name: read }]
    clients: 5
    rate: 20
    timeout: 5s
    placement: per-node
phases: { warm-up: 10s, faults: 5m, recovery: 15s, quiesce: 2m }
faults:
  - command: { nodes: [role:server], run: [touch, "{{home}}/drop-db"], every: 1m, lasting: 5s }
  - kill: { nodes: [role:server], every: 30s, lasting: 5s }
  - pause: { nodes: [role:server], every: 30s, lasting: 5s }
  - partition: { shapes: [isolate], every: 30s, lasting: 5s }
