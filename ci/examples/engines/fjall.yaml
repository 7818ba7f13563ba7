# In this directory: cargo install --locked --debug --path rust && schism crash-points fjall.yaml
suite: fjall
about: A torn last batch prevents opening.
workload: [fjall-driver, commit, "{{data}}", 3]
check: [fjall-driver, check, "{{data}}"]
write: [fjall-driver, commit, "{{data}}", 1]
corruption-exit-code: 3
accept-first-start-failures: true
