# Transactions that write are strictly serializable on three dqlite nodes. Debian: go-dqlite.
# Run it from the repository's root.
suite: dqlite-transactions
cluster:
  nodes: 3
  target:
    program: dqlite-demo
    port: 9000
    other-ports: [8000]
    files:
      start.sh: |
        exec {{program|quote}} --dir {{data|quote}} --api {{ip}}:8000 --db {{ip}}:{{port}} \
          {% if number > 1 %}--join {{members[0].ip}}:{{port}}{% endif %}
      leader.sh: |
        # Sends the protocol version and a request for the leader. The reply has 16 bytes before the address.
        exec <>/dev/tcp/{{ip}}/{{port}} || exit
        printf '\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0' >&0
        timeout 1 dd bs=64 count=1 status=none | grep -qaF {{ip}}:
    start: [sh, "{{home}}/start.sh"]
    # The demo opens this port when it has joined and created its table.
    ready: { tcp: "{{ip}}:8000" }
    leader: { command: [bash, "{{home}}/leader.sh"] }
    client: { command: [env, "PYTHONPATH={{clients}}", python3, ci/examples/explore/dqlite_client.py] }
workloads:
  # Followers refuse their share of the requests.
  - { workload: { append: { checkers: [strict-serializable, lost-writes] } }, clients: 6, placement: per-node, rate: 45, timeout: 3s }
phases: { warm-up: 2s, faults: 25s, recovery: 6s, quiesce: 1m }
timeouts: { startup: 2m }
faults:
  - partition: { shapes: [isolate, one-way, bridge], every: 5s, lasting: 8s }
  - pause: { every: 8s, lasting: 7s }
  - kill: { every: 8s, lasting: 1s }
  - power-loss: { every: 8s, lasting: 1s }
