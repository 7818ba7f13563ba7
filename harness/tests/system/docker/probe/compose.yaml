# Each container writes what it sees to a shared volume, and `client` prints it all.
x-probe: &probe
  image: ${IMAGE}
  pull_policy: never
  stop_grace_period: 1s
  volumes: [seen:/seen]

services:
  init:
    <<: *probe
    hostname: init
    user: root
    command: [sleep, "1"]
  db:
    <<: *probe
    hostname: primary
    container_name: ${IMAGE}-db
    depends_on: { init: { condition: service_completed_successfully } }
    environment: { PRICE: $$5, EMPTY: "", UNSET: null, OF_IMAGE: replaced, TEXT: "{{ip}} 'a b'" }
    networks: { default: { ipv4_address: 10.213.7.9, aliases: [store] } }
    extra_hosts: ["outside:192.0.2.1"]
    volumes: [seen:/seen, data:/data, ./probe.sh:/mnt/file:ro, ./files:/data/inner:ro]
    tmpfs: [/scratch]
    secrets: [key]
    configs: [{ source: settings, target: /mnt/settings }]
    healthcheck: { test: test -e /seen/primary, interval: 200ms, retries: 300 }
  worker:
    <<: *probe
    hostname: worker
    user: "4321"
    working_dir: /new/place
    deploy: { replicas: 2 }
    depends_on: { db: { condition: service_healthy } }
    healthcheck: { test: [CMD, test, -e, /tmp/done], interval: 200ms, retries: 300 }
    volumes: [seen:/seen, { type: volume, source: blank, target: /data, read_only: true, volume: { nocopy: true } }]
  client:
    <<: *probe
    hostname: client
    user: app:staff
    command: [sh, /lookups.sh]
    # Docker would forward unknown names to the machine's servers.
    dns: [127.0.0.1]
    depends_on:
      worker: { condition: service_healthy }
      users: { condition: service_completed_successfully }
      hidden: { condition: service_started }
  users:
    <<: *probe
    user: root
    group_add: [staff, 4444]
    entrypoint: [sh, /users.sh]
    volumes: [seen:/seen, /owned, /empty, ./files:/mnt/files:ro]
  hidden: { <<: *probe, entrypoint: [sleep, "600"], networks: [back] }
  always: &killed
    <<: *probe
    hostname: always
    restart: always
    # PID 1 could not be killed from inside.
    init: true
    entrypoint: [sh, /restarts.sh]
    tmpfs: [/var/tmp]
  on-failure: { <<: *killed, hostname: on-failure, restart: "on-failure:2" }
  unless-stopped: { <<: *killed, hostname: unless-stopped, restart: unless-stopped, networks: { default: {}, back: { aliases: [back-alias] } } }

networks:
  default: { ipam: { config: [{ subnet: 10.213.7.0/24, ip_range: 10.213.7.128/25 }] } }
  back: {}
volumes: { seen: {}, data: {}, blank: {} }
secrets: { key: { file: files/key } }
configs: { settings: { content: "cost = $$1\n" } }
