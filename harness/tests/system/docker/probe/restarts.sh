#!/bin/sh
# Is killed twice, and records what each restart keeps.
for file in /tmp/starts /var/tmp/starts; do echo >>$file; done
echo "$(hostname): start $(wc -l </tmp/starts), $(wc -l </var/tmp/starts) in tmpfs, as $(id -u)" >>/tmp/report
[ "$(wc -l </tmp/starts)" -ge 3 ] || kill -KILL $$
cp /tmp/report "/seen/.$(hostname)" && mv "/seen/.$(hostname)" "/seen/$(hostname)"
exec sleep 600
