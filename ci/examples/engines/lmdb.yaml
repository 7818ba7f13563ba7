# In this directory: pip install lmdb==3.1.0 && schism crash-points lmdb.yaml
suite: lmdb
about: LMDB keeps every acknowledged commit.
workload: [python3, python/lmdb_driver.py, commit, "{{data}}", 7]
check: [python3, python/lmdb_driver.py, check, "{{data}}"]
write: [python3, python/lmdb_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
