# In this directory: pip install ZODB==6.4 && schism crash-points zodb.yaml
suite: zodb
about: A crash during a pack leaves an empty database.
setup: [python3, python/zodb_driver.py, commit, "{{data}}", 1]
workload: [python3, python/zodb_driver.py, commit, "{{data}}", 3]
check: [python3, python/zodb_driver.py, check, "{{data}}"]
corruption-exit-code: 3
# Each start is slow, and these bugs need no second crash.
crash-recovery: false
