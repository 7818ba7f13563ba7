# In this directory: pip install kuzu==0.11.3 && schism crash-points kuzu-index.yaml --by kill
suite: kuzu-index
about: A kill during a checkpoint leaves keys in the index, which the replay of the log then refuses.
setup: |
  python3 python/kuzu_query.py 'CREATE NODE TABLE t (k INT64 PRIMARY KEY)'
workload: |
  python3 python/kuzu_query.py \
    'UNWIND range(1, 100) AS i CREATE (:t {k: i})' CHECKPOINT \
    'UNWIND range(101, 200) AS i CREATE (:t {k: i})' CHECKPOINT
check: |
  python3 python/kuzu_query.py 'MATCH (n:t) RETURN n.k'
consistency-only: true
crash-recovery: false
