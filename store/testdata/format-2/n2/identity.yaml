# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 2
cluster: compat
node: n2
born: 1798513310730815
boot: 1798513310730815
state: settled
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
changes: 0
