# Patroni in strict synchronous mode keeps every acknowledged commit. Each node also runs an etcd member.
# Needs etcd 3.4 or later, curl and PostgreSQL's programs on PATH, and: pip install 'patroni[etcd3]' psycopg2-binary
suite: patroni-durability
cluster:
  nodes: 3
  target:
    program: patroni
    port: 5432
    other-ports: [2379, 2380, 8008]
    files:
      patroni.yaml: |
        scope: test
        name: {{node}}
        restapi: { listen: "{{ip}}:8008", connect_address: "{{ip}}:8008" }
        etcd3: { hosts: "{{ip}}:2379", use_proxies: true }
        watchdog: { mode: "off" }
        bootstrap:
          initdb: [data-checksums, locale: C, wal-segsize: "1"]
          dcs:
            # The smallest value that Patroni accepts. A failover needs a fault that lasts longer.
            ttl: 20
            loop_wait: 2
            retry_timeout: 5
            synchronous_mode: true
            synchronous_mode_strict: true
            postgresql: { use_pg_rewind: true }
        postgresql:
          listen: "{{ip}}:{{port}}"
          connect_address: "{{ip}}:{{port}}"
          data_dir: "{{data}}/postgres"
          pgpass: "{{home}}/pgpass"
          authentication: { superuser: { username: schism }, replication: { username: replicator } }
          pg_hba: ["host all,replication all 0.0.0.0/0 trust"]
          basebackup: { checkpoint: fast }
          parameters: { unix_socket_directories: "", shared_buffers: 16MB }
      start.sh: |
        etcd --name={{node}} --data-dir={{data|quote}}/etcd --pre-vote --logger=zap --log-level=error \
          --heartbeat-interval=300 --election-timeout=1500 \
          --listen-client-urls=http://{{ip}}:2379 --advertise-client-urls=http://{{ip}}:2379 \
          --listen-peer-urls=http://{{ip}}:2380 --initial-advertise-peer-urls=http://{{ip}}:2380 \
          --initial-cluster={% for m in members %}{{m.node}}=http://{{m.ip}}:2380{{ "," if not loop.last }}{% endfor %} &
        # Patroni exits with a ValueError while etcd reports its cluster version as "not_decided".
        until curl -sm2 http://{{ip}}:2379/version | grep -q '"etcdcluster":"3.[4-9]'; do sleep 0.5; done
        # Process ids repeat in a node's new PID namespace, so an old lock file can name a live process.
        rm -f {{data|quote}}/postgres/postmaster.pid
        exec {{program|quote}} {{home|quote}}/patroni.yaml
    start: [sh, "{{home}}/start.sh"]
    ready: { http: "http://{{ip}}:8008/health" }
    leader: { http: "http://{{ip}}:8008/primary" }
    setup:
      - psql
      - host={% for m in members %}{{m.ip}}{{ "," if not loop.last }}{% endfor %} user=schism dbname=postgres target_session_attrs=read-write
      - --command=CREATE TABLE IF NOT EXISTS element (key text, value bigint, PRIMARY KEY (key, value))
    client: postgres
workloads:
  # Standbys refuse their share, but an old and a new primary both get requests.
  - { workload: { set: { checkers: [lost-writes, convergence] } }, clients: 6, placement: per-node, rate: 30, timeout: 3s }
phases: { warm-up: 2s, faults: 50s, recovery: 10s, quiesce: 2m }
timeouts: { startup: 3m, setup: 2m }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 3s, lasting: 30s }
  - pause: { every: 3s, lasting: 30s }
  - kill: { every: 20s, lasting: 5s }
