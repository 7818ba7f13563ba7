# ZooKeeper: one voting server per node. Debian: zookeeper, in /usr/share/zookeeper/bin. The client needs: pip install kazoo.
program: zkServer.sh
port: 2181
other-ports: [2888, 3888]
environment:
  # Nodes share a machine and restart often.
  JVMFLAGS: -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
files:
  # A suite's own settings, which override the others.
  more.conf: ""
  base.conf: |
    dataDir=./data
    clientPortAddress={{ip}}
    clientPort={{port}}
    # All clients have the same address.
    maxClientCnxns=0
    admin.enableServer=false
    tickTime=500
    initLimit=20
    syncLimit=5
    # In KiB. The default is 64 MiB for each log file.
    preAllocSize=1024
    standaloneEnabled=false
    {% for m in members %}
    server.{{loop.index}}={{m.ip}}:2888:3888
    {%- endfor %}
  start.sh: |
    # zkServer.sh only locates the jars, because Debian's ignores the environment and discards the log.
    set -eu
    root=$(dirname "$(readlink -f "$(command -v {{program|quote}})")")/..
    jars=$root/conf:$root/lib/*
    [ -d "$root/lib" ] || jars=$root/../java/zookeeper.jar:$root/../java/slf4j-simple.jar:$root/../java/*
    cd {{home|quote}}
    cat base.conf more.conf >zoo.cfg
    echo {{number}} >data/myid
    exec java $JVMFLAGS -cp "$jars" \
      -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS \
      org.apache.zookeeper.server.quorum.QuorumPeerMain ./zoo.cfg
start: [sh, "{{home}}/start.sh"]
# A server reports a mode only while it is part of a quorum.
ready: { command: [bash, -c, "exec <>/dev/tcp/{{ip}}/{{port}} && printf srvr >&0 && grep '^Mode: '"] }
leader: { command: [bash, -c, "exec <>/dev/tcp/{{ip}}/{{port}} && printf srvr >&0 && grep '^Mode: leader'"] }
stop-signal: SIGTERM
stop-timeout: 1m
client: { command: [python3, "{{clients}}/zookeeper_client.py"] }
connection:
  ZOOKEEPER_HOSTS: "{{addresses}}"
operations:
  register: [read, write, cas, delete, read-replica]
  set: [read, add, read-replica]
  counter: [read, add]
  unique-ids: [generate]
  queue: [enqueue, dequeue]
