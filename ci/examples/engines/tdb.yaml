# In this directory: apt install python3-tdb && schism crash-points tdb.yaml
suite: tdb
about: TDB keeps every acknowledged commit.
workload: [python3, python/tdb_driver.py, commit, "{{data}}", 7]
check: [python3, python/tdb_driver.py, check, "{{data}}"]
write: [python3, python/tdb_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
