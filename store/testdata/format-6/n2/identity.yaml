# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 6
cluster: compat
node: n2
born: 1798733121818021
boot: 1798733121818021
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
  directory: 14342522666651195785
  removals: 0
lock-ctime: 1798733121791862644
addresses:
- 127.0.0.1:17102
roster:
  used:
  - cas
  - default
  - reg
  - sib
  - vec
  members:
    n1:
      addresses:
      - 127.0.0.1:17101
      boots:
      - 1798733121816001
      checkpoints:
      - directory: 17455780330693827836
        removals: 0
    n3:
      addresses:
      - 127.0.0.1:17103
      boots:
      - 1798733121879421
      checkpoints:
      - directory: 1278785045474904737
        removals: 0
