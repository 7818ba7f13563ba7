# Checks the text of `ctl show`, and leaves its JSON in a file.
eventually shows l:k 'n1  replica   nothing'
for key in l:k r:k c:k s:k v:k; do
    on 1 set "$key" $'"old"\e[2J\xff'
    eventually shows "$key" 'n3  replica   "\\"old\\"\\x1b\[2J\\xff" @n1:[0-9]+'
done
on 1 set l:long "$(printf %02000d 0)"
eventually shows l:long ' "0{1024}…" '

# A node is a new actor after each start.
ctl kill n1
ctl heal
on 1 set s:k new
eventually shows s:k ' @n1(#2)?:1 \| .* clock \{n1:1 n1#2:1\}'

ctl partition n1
on 1 set l:k new
on 1 set l:expired secret pxat 1
eventually shows l:expired 'n1  replica   tombstone'
eventually shows l:k 'n1  replica   hint for n3: "new"'
eventually shows l:k 'n3  replica   "\\"old'
# A read through a coordinator could have repaired replicas.
for node in 1 2 3; do eventually reports "$node" quorum_reads:0; done

ctl pause n2
ctl kill n3
report() { ctl show l:k --json >report; }
eventually report
