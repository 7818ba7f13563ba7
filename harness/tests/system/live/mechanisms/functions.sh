# Sends a command to the node with the number $1.
on() { redis-cli -u "redis://$(printenv "SCHISM_N$1")" "${@:2}"; }

reports() { prints "$2" on "$1" info; }
shows() { prints "$2" ctl show "$1"; }
