# In this directory: cargo install --locked --debug --path rust && schism crash-points sled.yaml
suite: sled
about: A power loss undoes flushed commits, or prevents opening.
workload: [sled-driver, commit, "{{data}}", 2]
check: [sled-driver, check, "{{data}}"]
write: [sled-driver, commit, "{{data}}", 1]
corruption-exit-code: 3
