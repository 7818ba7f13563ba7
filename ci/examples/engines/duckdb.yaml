# In this directory: pip install duckdb==2.0.1 && schism crash-points duckdb.yaml
suite: duckdb
about: A torn checkpoint destroys the database.
setup: [python3, python/duckdb_driver.py, commit, "{{data}}", 1]
workload: [python3, python/duckdb_driver.py, commit, "{{data}}", 1]
check: [python3, python/duckdb_driver.py, check, "{{data}}"]
corruption-exit-code: 3
# Each start is slow, and these bugs need no second crash.
crash-recovery: false
