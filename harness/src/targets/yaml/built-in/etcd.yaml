# etcd: one member a node. Debian: etcd-server.
program: etcd
port: 2379
other-ports: [2380]
files:
  join.sh: |
    # A member that has lost its data joins as a new one, once the others have removed the old one.
    set -eu
    ask() {
      for ip in{% for m in members if m.node != node %} {{m.ip}}{% endfor %}; do
        curl --silent --fail --max-time 2 --data "$2" "http://$ip:{{port}}/v3/cluster/member/$1" && return
      done
      return 1
    }
    join() {
      all=$(ask list '{}') || return 1
      old=$(echo "$all" | tr '{' '\n' | sed -n 's|^"ID":"\([0-9]*\)".*"http://{{ip}}:2380".*|\1|p')
      if [ -n "$old" ]; then ask remove "{\"ID\":\"$old\"}" || return 1; fi
      ask add '{"peerURLs":["http://{{ip}}:2380"]}'
    }
    state=new
    # Killed early enough, it has files, but not the log that knows who it is.
    if [ -e {{home|quote}}/wiped ] && [ ! -e {{data|quote}}/member/wal ]; then
      rm -rf {{data|quote}}/*
      state=existing
      until join; do sleep 0.2; done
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
  # Without it, a member that was cut off forces an election when it returns.
  - --pre-vote
  - --logger=zap
  - --log-level=warn
ready: { http: "http://{{ip}}:{{port}}/health?exclude=NOSPACE" }
client: etcd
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
