# First run `cc -O2 -o sqlite sqlite.c -lsqlite3` in this directory.
suite: sqlite
workload: [./sqlite, insert, "{{data}}/db", 50]
check: [./sqlite, check, "{{data}}/db"]
write: [./sqlite, insert, "{{data}}/db", 1]
corruption-exit-code: 3
