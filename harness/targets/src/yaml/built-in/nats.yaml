# NATS JetStream: a stream with a copy on each server. Debian: nats-server.
program: nats-server
version: ["{{program}}", --version]
port: 4222
other-ports: [6222]
files:
  # A suite's own JetStream settings, such as `sync_interval: always` (release 2.10 or later).
  more.conf: ""
  nats.conf: |
    server_name: {{node}}
    listen: "{{ip}}:{{port}}"
    jetstream {
      store_dir: "{{data}}"
      include more.conf
    }
    {%- if members|length > 1 %}
    cluster {
      name: schism
      listen: "{{ip}}:6222"
      routes: [{% for m in members %}"nats://{{m.ip}}:6222"{% if not loop.last %}, {% endif %}{% endfor %}]
    }
    {%- endif %}
start: ["{{program}}", --config, "{{home}}/nats.conf"]
stop-signal: SIGINT
stop-timeout: 1m
# A server that runs out of space turns JetStream off.
restart-after-full-disk: true
client: nats
connection:
  NATS_URL: "nats://{{addresses|replace(',', ',nats://')}}"
