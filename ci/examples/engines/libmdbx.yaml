# In this directory: pip install libmdbx==0.3.2 && schism crash-points libmdbx.yaml
suite: libmdbx
about: A power loss after the first commit corrupts the database.
workload: [python3, python/libmdbx_driver.py, commit, "{{data}}", 7]
check: [python3, python/libmdbx_driver.py, check, "{{data}}"]
write: [python3, python/libmdbx_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
