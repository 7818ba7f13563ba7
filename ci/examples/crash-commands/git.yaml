suite: git
setup: git init -q "$DATA"; cd "$DATA"; git config user.name test; git config user.email test@example.com
workload: |
  cd "$DATA"
  for n in 1 2; do echo $n > file; git add file; git commit -qm $n; git rev-parse HEAD; done
check: |
  cd "$DATA"
  git fsck --no-dangling
  for commit in $(cat "$OUTPUT"); do git merge-base --is-ancestor $commit HEAD; done
