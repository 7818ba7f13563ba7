# In this directory: pip install apsw==3.55.0.0 && schism crash-points sqlite.yaml
suite: sqlite
about: SQLite keeps every acknowledged commit.
workload: [python3, python/sqlite_driver.py, commit, "{{data}}", 7]
check: [python3, python/sqlite_driver.py, check, "{{data}}"]
write: [python3, python/sqlite_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
