# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 6
cluster: demo
node: n1
born: 1798592514154970
boot: 1798592514154970
state: complete
topologies:
- members:
    n1: 1
    n2: 1
  keyspaces:
    carts:
      n: 2
      r: QUORUM
      w: QUORUM
    default:
      n: 1
      r: 1
      w: 1
- members:
    n1: 1
    n2: 1
  keyspaces:
    carts:
      n: 2
      r: QUORUM
      w: QUORUM
    default:
      n: 1
      r: 1
      w: 1
  other:
    n1: 1
    n2: 1
  fences:
    carts: closed
changes: 5
map:
  epoch: 5
  members:
  - node: n1
    client: 127.0.0.1:26001
    peer: 127.0.0.1:26101
    weight: 1
  - node: n2
    client: 127.0.0.1:26002
    peer: 127.0.0.1:26102
    weight: 1
  change:
    phase: copy
    from:
      n1: 1
      n2: 1
    to:
      n1: 1
      n2: 1
    keyspaces:
      from:
        carts:
          policy: siblings
          n: 2
          r: QUORUM
          w: QUORUM
        default:
          policy: lww
          n: 1
          r: 1
          w: 1
      to:
        default:
          policy: lww
          n: 1
          r: 1
          w: 1
  keyspaces:
    carts:
      policy: siblings
      n: 2
      r: QUORUM
      w: QUORUM
    default:
      policy: lww
      n: 1
      r: 1
      w: 1
keyspaces:
  current:
    carts:
      policy: siblings
      n: 2
      r: QUORUM
      w: QUORUM
    default:
      policy: lww
      n: 1
      r: 1
      w: 1
  file:
    default:
      policy: lww
      n: 1
      r: 1
      w: 1
checkpoint:
  directory: 1383317484502110268
  removals: 0
lock-ctime: 1798592514124714106
addresses:
- 127.0.0.1:26101
roster:
  used:
  - default
  members:
    n2:
      addresses:
      - 127.0.0.1:26102
      boots:
      - 1798592514258245
      checkpoints:
      - directory: 17528341690313165749
        removals: 0
