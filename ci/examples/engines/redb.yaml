# In this directory: cargo install --locked --debug --path rust && schism crash-points redb.yaml
suite: redb
about: redb keeps every acknowledged commit.
workload: [redb-driver, commit, "{{data}}", 7]
check: [redb-driver, check, "{{data}}"]
write: [redb-driver, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
