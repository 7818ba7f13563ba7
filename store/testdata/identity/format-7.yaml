# Whose data this directory holds, and how much of it. Written by each start of its node.
format: 7
cluster: demo
node: n1
born: 1798700565903176
boot: 1798700572859049
state: settled
topologies:
- members:
    n1: 2
    n2: 1
  keyspaces:
    default:
      n: 2
      r: 2
      w: 2
changes: 3
map:
  epoch: 5
  members:
  - node: n1
    client: localhost:27411
    peer: localhost:27511
    weight: 2
  - node: n2
    client: localhost:27412
    peer: localhost:27512
    weight: 1
keyspaces:
  current:
    default:
      policy: register
      n: 2
      r: 2
      w: 2
  file:
    default:
      policy: register
      n: 2
      r: 2
      w: 2
checkpoint:
  directory: 17563915632103875824
  removals: 0
generation: 2
lock-ctime: 1798700565881881788
addresses:
- 127.0.0.1:27511
- 0.0.0.0:27511
roster:
  used:
  - default
  members:
    n2:
      addresses: []
      boots:
      - 1798700567214799
      - 1798700574615183
      checkpoints:
      - directory: 14292603801596721762
        removals: 0
