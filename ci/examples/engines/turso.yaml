# In this directory: pip install pyturso==0.8.4 && schism crash-points turso.yaml
suite: turso
about: Turso keeps every acknowledged commit.
workload: [python3, python/turso_driver.py, commit, "{{data}}", 7]
check: [python3, python/turso_driver.py, check, "{{data}}"]
write: [python3, python/turso_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
