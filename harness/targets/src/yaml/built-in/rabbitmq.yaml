# RabbitMQ 3.10 or later: one broker per node. Debian: rabbitmq-server. The client needs: pip install 'pika<2'.
program: rabbitmq-server
port: 5672
other-ports: [4369, 25672]
environment:
  HOME: "{{home}}"
  RABBITMQ_NODENAME: rabbit@{{ip}}
  RABBITMQ_USE_LONGNAME: "true"
  RABBITMQ_CONF_ENV_FILE: "{{home}}/rabbitmq-env.conf"
  RABBITMQ_CONFIG_FILE: "{{home}}/rabbitmq.conf"
  RABBITMQ_CONFIG_FILES: "{{home}}/more.conf"
  RABBITMQ_ADVANCED_CONFIG_FILE: "{{home}}/advanced.config"
  RABBITMQ_ENABLED_PLUGINS_FILE: "{{home}}/enabled_plugins"
  RABBITMQ_MNESIA_BASE: "{{data}}"
  RABBITMQ_LOG_BASE: "{{home}}"
  RABBITMQ_LOGS: "-"
  # Nodes share the CPUs, so schedulers are few, unpinned and do not spin. A partition is detected in 8 s, not 60 s.
  RABBITMQ_SERVER_ERL_ARGS: +S 2 +sbwt none +sbwtdcpu none +sbwtdio none -setcookie schism -kernel net_ticktime 8
files:
  # A suite's own settings, which override the others.
  more.conf: ""
  rabbitmq.conf: |
    listeners.tcp.default = {{ip}}:{{port}}
    loopback_users = none
    load_definitions = {{home}}/definitions
    log.console.use_colors = off
    {% for m in members %}
    cluster_formation.classic_config.nodes.{{loop.index}} = rabbit@{{m.ip}}
    {%- endfor %}
  # Definitions are imported in alphabetical order, so a suite can add definitions/policies.json.
  definitions/access.json: |
    {
      "vhosts": [{ "name": "/" }],
      "users": [{ "name": "guest", "password": "guest", "tags": "administrator" }],
      "permissions": [{ "vhost": "/", "user": "guest", "configure": ".*", "write": ".*", "read": ".*" }]
    }
  start.sh: |
    set -eu
    server=$(command -v {{program|quote}})
    bin=$(cd "$(dirname "$server")" && pwd)
    # Debian's wrapper refuses ordinary users.
    if [ -x "$bin/../lib/rabbitmq/bin/rabbitmq-server" ]; then server=$bin/../lib/rabbitmq/bin/rabbitmq-server; fi
    # An installation may have its own Erlang.
    PATH=$bin:$PATH exec "$server"
start: [sh, "{{home}}/start.sh"]
# The listener opens last, after the node has joined the cluster.
ready: { tcp: "{{ip}}:{{port}}" }
stop-signal: SIGTERM
stop-timeout: 2m
client: { command: [python3, "{{clients}}/rabbitmq_client.py"] }
connection:
  AMQP_URL: "amqp://guest:guest@{{ip}}:{{port}}/%2F"
operations:
  queue: [enqueue, dequeue]
