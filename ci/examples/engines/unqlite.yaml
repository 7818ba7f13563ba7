# In this directory: pip install unqlite==1.2.0 && schism crash-points unqlite.yaml
suite: unqlite
about: A short journal prevents opening.
setup: [python3, python/unqlite_driver.py, commit, "{{data}}", 1]
workload: [python3, python/unqlite_driver.py, commit, "{{data}}", 3]
check: [python3, python/unqlite_driver.py, check, "{{data}}"]
write: [python3, python/unqlite_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
