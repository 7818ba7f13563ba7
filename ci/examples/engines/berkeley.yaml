# In this directory: apt install python3-bsddb3 && schism crash-points berkeley.yaml
suite: berkeley
about: A power loss during the recovery of a new database destroys it.
workload: [python3, python/berkeley_driver.py, commit, "{{data}}", 7]
check: [python3, python/berkeley_driver.py, check, "{{data}}"]
write: [python3, python/berkeley_driver.py, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
