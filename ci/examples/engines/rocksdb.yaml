# In this directory: pip install rocksdict==0.3.29 && schism crash-points rocksdb.yaml
suite: rocksdb
about: A manifest record that ends in zeros prevents opening.
workload: [python3, python/rocksdb_driver.py, commit, "{{data}}", 7]
check: [python3, python/rocksdb_driver.py, check, "{{data}}"]
write: [python3, python/rocksdb_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
