# Consul: one server agent per node, tested through its key-value store. Conda-forge: consul.
program: consul
version: ["{{program}}", version]
port: 8500
other-ports: [8300, 8301]
files:
  # A suite's own settings, which override the others.
  more.hcl: ""
  base.hcl: |
    server = true
    node_name = "{{node}}"
    bind_addr = "{{ip}}"
    client_addr = "{{ip}}"
    ports { http = {{port}}, dns = -1, serf_wan = -1 }
    bootstrap_expect = {{members|length}}
    retry_join = [{% for m in members %}"{{m.ip}}", {% endfor %}]
    retry_interval = "200ms"
    disable_update_check = true
    # Recommended for production. By default, elections take five times as long.
    performance { raft_multiplier = 1 }
    # Gossip marks a server as failed after 30 s instead of 4 s, because it then retries only every 30 s.
    gossip_lan { suspicion_mult = 30 }
    # All clients have the same address.
    limits { http_max_conns_per_client = 10000 }
  leader.sh: |
    # Scenarios poll this check, so it uses only built-in commands of the shell.
    exec <>/dev/tcp/{{ip}}/{{port}} || exit
    printf 'GET /v1/status/leader HTTP/1.0\r\n\r\n' >&0
    read -r -t 1 -d '' reply
    [[ $reply = *'"{{ip}}:'* ]]
start: ["{{program}}", agent, "-data-dir={{data}}", "-config-file={{home}}/base.hcl", "-config-file={{home}}/more.hcl"]
# The leader answers this query.
ready: { http: "http://{{ip}}:{{port}}/v1/catalog/nodes" }
leader: { command: [bash, "{{home}}/leader.sh"] }
stop-signal: SIGTERM
stop-timeout: 1m
# An agent exits with 0 only if it has left the cluster.
stop-exit-code: 1
client: { command: [python3, "{{clients}}/consul_client.py"] }
connection:
  CONSUL_HTTP_ADDR: "{{ip}}:{{port}}"
operations:
  register: [read, write, cas, delete, read-replica]
  set: [read, add, read-replica]
  counter: [read, add]
marks:
  election-won: { log: election won }
  leader-stepped-down: { log: "failed to contact quorum of nodes, stepping down" }
  log-truncated: { log: clearing log suffix }
