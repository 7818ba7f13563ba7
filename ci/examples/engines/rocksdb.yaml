# In this directory: pip install rocksdict==0.3.29 && schism crash-points rocksdb.yaml
suite: rocksdb
about: RocksDB keeps every acknowledged commit.
workload: [python3, python/rocksdb_driver.py, commit, "{{data}}", 7]
check: [python3, python/rocksdb_driver.py, check, "{{data}}"]
write: [python3, python/rocksdb_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
