# In this directory: pip install kuzu==0.11.3 && schism crash-points kuzu.yaml
suite: kuzu
about: A power loss during a checkpoint silently changes old rows.
setup: [python3, python/kuzu_driver.py, commit, "{{data}}", 1]
workload: [python3, python/kuzu_driver.py, commit, "{{data}}", 1]
check: [python3, python/kuzu_driver.py, check, "{{data}}"]
corruption-exit-code: 3
# Each start is slow, and these bugs need no second crash.
crash-recovery: false
