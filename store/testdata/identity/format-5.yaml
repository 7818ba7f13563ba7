# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 5
cluster: compat
node: n6
born: 1798225014273365
boot: 1798225014273365
state: settled
topologies:
- members:
    n1: 1
    n2: 1
    n4: 1
    n5: 1
    n6: 1
  keyspaces:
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
  seeds:
    n6: n3
changes: 9
departed:
  n3: 1798225018464594
map:
  epoch: 9
  members:
  - node: n1
    client: 127.0.0.1:17001
    peer: 127.0.0.1:17101
    weight: 1
  - node: n2
    client: 127.0.0.1:17002
    peer: 127.0.0.1:17102
    weight: 1
  - node: n4
    client: 127.0.0.1:17004
    peer: 127.0.0.1:17104
    weight: 1
  - node: n5
    client: 127.0.0.1:17005
    peer: 127.0.0.1:17105
    weight: 1
  - node: n6
    client: 127.0.0.1:17006
    peer: 127.0.0.1:17106
    weight: 1
    token-seed: n3
