suite: mechanisms
cluster:
  nodes: 3
  sync: always
  timeout: 3s
  keyspaces:
    l: { policy: lww, n: 3, r: 1, w: 1 }
    r: { policy: register, n: 3, r: 2, w: 2 }
    c: { policy: consensus, n: 3, r: 2, w: 2 }
    s: { policy: siblings, n: 3, r: 1, w: 1 }
    v: { policy: siblings, n: 3, r: 1, w: 1, causality: server-vector }
timeouts: { startup: 2m }
