# etcd: one member per node. Debian: etcd-server.
program: etcd
version: ["{{program}}", --version]
port: 2379
other-ports: [2380]
files:
  remove.sh: |
    # Asks this member to remove the one with the IP address $1.
    set -eu
    ask() { curl --silent --show-error --fail --max-time 2 --data "$2" "http://{{ip}}:{{port}}/v3/cluster/member/$1"; }
    id=$(ask list '{}' | tr '{' '\n' | sed -n 's|^"ID":"\([0-9]*\)".*"http://'"$1"':2380".*|\1|p')
    ask remove "{\"ID\":\"$id\"}"
  compact.sh: |
    # Discards all history before the current revision, and waits until it has left the disk.
    set -eu
    ask() { curl --silent --show-error --fail --max-time 5 --data "$2" "http://{{ip}}:{{port}}/v3/$1"; }
    revision=$(ask maintenance/status '{}' | sed -n 's|.*"revision":"\([0-9]*\)".*|\1|p')
    ask kv/compaction "{\"revision\":$revision,\"physical\":true}"
  join.sh: |
    # A spare node, or a member that has lost its data, joins as a new member once any old entry is removed.
    set -eu
    ask() {
      for ip in{% for m in members + spares if m.node != node %} {{m.ip}}{% endfor %}; do
        curl --silent --fail --max-time 2 --data "$2" "http://$ip:{{port}}/v3/cluster/member/$1" && return
      done
      return 1
    }
    join() {
      all=$(ask list '{}') || return 1
      old=$(echo "$all" | tr '{' '\n' | sed -n 's|^"ID":"\([0-9]*\)".*"http://{{ip}}:2380".*|\1|p')
      if [ -n "$old" ]; then ask remove "{\"ID\":\"$old\"}" || return 1; fi
      all=$(ask add '{"peerURLs":["http://{{ip}}:2380"]}')
    }
    state=new
    # If it was killed early enough, it has files but no WAL with its identity.
    if [ -e {{home|quote}}/wiped ] && [ ! -e {{data|quote}}/member/wal ]; then
      rm -rf {{data|quote}}/*
      state=existing
      until join; do sleep 0.2; done
      peers=
      for peer in{% for m in members + spares %} {{m.node}}=http://{{m.ip}}:2380{% endfor %}; do
        case $all in *"${peer#*=}"*) peers=$peers,$peer ;; esac
      done
      set -- "$@" "--initial-cluster=${peers#,}"
    fi
    exec "$@" --initial-cluster-state=$state
start:
  - sh
  - "{{home}}/join.sh"
  - "{{program}}"
  - --name={{node}}
  - --data-dir={{data}}
  - --listen-client-urls=http://{{ip}}:{{port}}
  - --advertise-client-urls=http://{{ip}}:{{port}}
  - --listen-peer-urls=http://{{ip}}:2380
  - --initial-advertise-peer-urls=http://{{ip}}:2380
  - --initial-cluster={% for m in members %}{{m.node}}=http://{{m.ip}}:2380{% if not loop.last %},{% endif %}{% endfor %}
  # Without it, a member that was partitioned forces an election when it returns.
  - --pre-vote
  - --logger=zap
  - --log-level=warn
ready: { http: "http://{{ip}}:{{port}}/health?exclude=NOSPACE" }
stop-signal: SIGTERM
stop-timeout: 1m
client: etcd
connection:
  # With ETCDCTL_ENDPOINTS, etcdctl would refuse the option --endpoints.
  ETCD_ENDPOINTS: "http://{{addresses|replace(',', ',http://')}}"
membership:
  list: [curl, --silent, --show-error, --fail, --max-time, "1", --data, "{}", "http://{{ip}}:{{port}}/v3/cluster/member/list"]
  remove: [sh, "{{home}}/remove.sh", "{{subject.ip}}"]
actions:
  compact: [sh, "{{home}}/compact.sh"]
  defragment: [curl, --silent, --show-error, --fail, --max-time, "5", --data, "{}", "http://{{ip}}:{{port}}/v3/maintenance/defragment"]
metrics: "http://{{ip}}:{{port}}/metrics"
marks:
  leader-seen: { metric: etcd_server_leader_changes_seen_total }
  proposal-failed: { metric: etcd_server_proposals_failed_total }
  read-index-failed: { metric: etcd_server_read_indexes_failed_total }
  read-index-slow: { metric: etcd_server_slow_read_indexes_total }
  apply-slow: { metric: etcd_server_slow_apply_total }
  heartbeat-late: { metric: etcd_server_heartbeat_send_failures_total }
  snapshot-saved: { metric: etcd_snap_fsync_duration_seconds_count }
  leader-stepped-down: { log: stepped down to follower }
  peer-disconnected: { log: lost TCP streaming connection }
