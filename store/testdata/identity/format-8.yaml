# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 8
cluster: demo
node: n1
born: 1798768087965286
boot: 1798768092537637
state: complete
topologies:
- members:
    n1: 1
    n2: 1
    n3: 1
  keyspaces:
    default:
      n: 3
      r: 2
      w: 2
    l:
      n: 3
      r: 2
      w: 2
    r:
      n: 3
      r: 2
      w: 2
    s:
      n: 3
      r: 2
      w: 2
- members:
    n1: 1
    n2: 1
    n3: 1
  keyspaces:
    default:
      n: 3
      r: 2
      w: 2
    l:
      n: 3
      r: 2
      w: 2
    r:
      n: 3
      r: 2
      w: 2
    s:
      n: 3
      r: 2
      w: 2
  other:
    n1: 1
    n2: 1
    n3: 1
  other-n:
    l: 3
changes: 1
map:
  epoch: 1
  members:
  - node: n1
    client: 127.0.0.1:21001
    peer: 127.0.0.1:21101
    weight: 1
  - node: n2
    client: 127.0.0.1:21002
    peer: 127.0.0.1:21102
    weight: 1
  - node: n3
    client: 127.0.0.1:21003
    peer: 127.0.0.1:21103
    weight: 1
  change:
    phase: copy
    from:
      n1: 1
      n2: 1
      n3: 1
    to:
      n1: 1
      n2: 1
      n3: 1
    keyspaces:
      from:
        default:
          policy: consensus
          n: 3
          r: 2
          w: 2
        l:
          policy: lww
          n: 3
          r: 2
          w: 2
        r:
          policy: register
          n: 3
          r: 2
          w: 2
        s:
          policy: siblings
          n: 3
          r: 2
          w: 2
      to:
        default:
          policy: consensus
          n: 3
          r: 2
          w: 2
        l:
          policy: consensus
          n: 3
          r: 2
          w: 2
        r:
          policy: register
          n: 3
          r: 2
          w: 2
        s:
          policy: siblings
          n: 3
          r: 2
          w: 2
      converts: true
  keyspaces:
    default:
      policy: consensus
      n: 3
      r: 2
      w: 2
    l:
      policy: lww
      n: 3
      r: 2
      w: 2
    r:
      policy: register
      n: 3
      r: 2
      w: 2
    s:
      policy: siblings
      n: 3
      r: 2
      w: 2
keyspaces:
  current:
    default:
      policy: consensus
      n: 3
      r: 2
      w: 2
    l:
      policy: lww
      n: 3
      r: 2
      w: 2
    r:
      policy: register
      n: 3
      r: 2
      w: 2
    s:
      policy: siblings
      n: 3
      r: 2
      w: 2
  file:
    default:
      policy: consensus
      n: 3
      r: 2
      w: 2
    l:
      policy: lww
      n: 3
      r: 2
      w: 2
    r:
      policy: register
      n: 3
      r: 2
      w: 2
    s:
      policy: siblings
      n: 3
      r: 2
      w: 2
checkpoint:
  directory: 13323520667984671757
  removals: 51
generation: 52
lock-ctime: 1798768087936677066
addresses:
- 127.0.0.1:21101
roster:
  used:
  - default
  - l
  - r
  - s
  members:
    n2:
      addresses:
      - 127.0.0.1:21102
      boots:
      - 1798768088061918
      - 1798768095917218
      checkpoints:
      - directory: 8918587429432897437
        removals: 51
    n3:
      addresses:
      - 127.0.0.1:21103
      boots:
      - 1798768088158599
      - 1798768099427841
      checkpoints:
      - directory: 9415399476904601397
        removals: 51
