# In this directory: pip install plyvel==1.5.1 && schism crash-points leveldb.yaml
suite: leveldb
about: LevelDB keeps every acknowledged commit.
workload: [python3, python/leveldb_driver.py, commit, "{{data}}", 7]
check: [python3, python/leveldb_driver.py, check, "{{data}}"]
write: [python3, python/leveldb_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
