#!/bin/sh
# Records what root and the users to which it changes can do.
{
    echo "== users"
    id
    su app -c id
    runuser -u app -- id
    chroot --userspec=app:staff / id
    setpriv --reuid=77 --regid=78 --groups=79 id
    perl -e '($<, $>) = (1234, 1234); print open(F, "</etc/shadow") ? "reads\n" : "$!\n"'
    su app -c 'id-of-root -u; touch /owned/new /etc/new; kill -0 1'
    touch /owned/given && chown 77:78 /owned/given
    stat -c '%n %u:%g %a' /home/app /etc/shadow /etc/hosts /owned /owned/* /empty /mnt/files/key /dev/null
} >/tmp/users 2>&1
cp /tmp/users /seen/users
