# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 6
cluster: compat
origin:
  id: b00b983f37edd667
  founders: 3
  may-rejoin: true
node: n1
born: 1799178478039589
boot: 1799178478039589
state: settled
topologies:
- members:
    n1: 1
    n2: 1
    n3: 1
  keyspaces:
    cas:
      n: 3
      r: QUORUM
      w: QUORUM
    default:
      n: 3
      r: 2
      w: 2
    reg:
      n: 3
      r: 2
      w: 2
    sib:
      n: 3
      r: 2
      w: 2
    vec:
      n: 3
      r: 2
      w: 2
changes: 4
map:
  epoch: 4
  members:
  - node: n1
    client: 127.0.0.1:17001
    peer: 127.0.0.1:17101
    weight: 1
  - node: n2
    client: 127.0.0.1:17002
    peer: 127.0.0.1:17102
    weight: 1
  - node: n3
    client: 127.0.0.1:17003
    peer: 127.0.0.1:17103
    weight: 1
  keyspaces:
    cas:
      policy: consensus
      n: 3
      r: QUORUM
      w: QUORUM
    default:
      policy: lww
      n: 3
      r: 2
      w: 2
    reg:
      policy: register
      n: 3
      r: 2
      w: 2
    sib:
      policy: siblings
      n: 3
      r: 2
      w: 2
    vec:
      policy: siblings
      n: 3
      r: 2
      w: 2
      causality: server-vector
keyspaces:
  current:
    cas:
      policy: consensus
      n: 3
      r: QUORUM
      w: QUORUM
    default:
      policy: lww
      n: 3
      r: 2
      w: 2
    reg:
      policy: register
      n: 3
      r: 2
      w: 2
    sib:
      policy: siblings
      n: 3
      r: 2
      w: 2
    vec:
      policy: siblings
      n: 3
      r: 2
      w: 2
      causality: server-vector
  file:
    default:
      policy: lww
      n: 3
      r: 2
      w: 2
    reg:
      policy: register
      n: 3
      r: 2
      w: 2
    sib:
      policy: siblings
      n: 3
      r: 2
      w: 2
    vec:
      policy: siblings
      n: 3
      r: 2
      w: 2
      causality: server-vector
  replaced:
  - default:
      policy: lww
      n: 3
      r: 2
      w: 2
    reg:
      policy: register
      n: 3
      r: 2
      w: 2
    sib:
      policy: siblings
      n: 3
      r: 2
      w: 2
    vec:
      policy: siblings
      n: 3
      r: 2
      w: 2
      causality: server-vector
checkpoint:
  directory: 18446481007528225392
  removals: 0
generation: 1
lock-ctime: 1799178478035365789
addresses:
- 127.0.0.1:17101
roster:
  used:
  - cas
  - default
  - reg
  - sib
  - vec
  members:
    n2:
      addresses:
      - 127.0.0.1:17102
      boots:
      - 1799178478047725
      checkpoints:
      - directory: 18446579422190215556
        removals: 0
    n3:
      addresses:
      - 127.0.0.1:17103
      boots:
      - 1799178478039371
      checkpoints:
      - directory: 18446646959905450226
        removals: 0
