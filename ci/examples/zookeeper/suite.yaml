# schism run suite.yaml, in this directory
suite: zookeeper
about: >-
  Three ZooKeeper servers that are killed and cut off from each other.
  Needs the Debian packages zookeeper and default-jre-headless.
cluster:
  nodes: 3
  target:
    start: [java, -Xmx256m, -cp, "/usr/share/java/*", org.apache.zookeeper.server.quorum.QuorumPeerMain, "{{home}}/zoo.cfg"]
    client: { command: [python3, client.py, --sync] }
    ready: { command: [bash, -c, "exec 3<>/dev/tcp/{{ip}}/{{port}}; echo srvr >&3; grep -q Mode: <&3"] }
    files:
      data/myid: "{{number}}"
      zoo.cfg: |
        tickTime=500
        initLimit=10
        syncLimit=4
        dataDir={{data}}
        clientPort={{port}}
        clientPortAddress={{ip}}
        admin.enableServer=false
        {% for m in members %}
        server.{{loop.index}}={{m.ip}}:2888:3888
        {% endfor %}
workloads:
  - workload: { register: { keyspace: register } }
    clients: 6
    rate: 200
    placement: per-node
phases: { warm-up: 5s, faults: 3m, recovery: 8s, quiesce: 5s }
faults:
  - partition: { shapes: [halves, isolate, one-way, bridge], every: 3s, lasting: 4s }
  - kill: { every: 5s, lasting: 1s }
