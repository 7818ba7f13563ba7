# In this directory: pip install pyturso==0.7.0 && schism crash-points turso-normal.yaml
suite: turso-normal
about: A checkpoint of Turso 0.7.0 copies pages before it syncs their log. Turso 0.8.4 is valid.
setup: [python3, python/turso_driver.py, commit, "{{data}}", 3]
# This mode may lose whole commits, so the workload acknowledges none.
workload: SYNCHRONOUS=NORMAL python3 python/turso_driver.py commit "$DATA" 3 >/dev/null
check: [python3, python/turso_driver.py, check, "{{data}}"]
corruption-exit-code: 3
consistency-only: true
