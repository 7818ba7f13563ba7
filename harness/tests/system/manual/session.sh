# Plays a shell session. Each argument is a command, followed by lines that its output must have.

# Leaves out what differs between runs: times, addresses, alignment, and which replica is the source of a repair.
normalize() { sed -E 's/^ *[0-9]+\.[0-9]{3} //; s/^ *n[0-9] +~ sends/sends/; s/ [0-9.]+:[0-9]+ / /; s/ +/ /g; s/^ | $//g'; }

# Prints the lines of $1 that the output lacks, and succeeds if there are any.
missing() { normalize <<<"$1" | grep . | grep -vxFf <(normalize <output); }

for step; do
    command=$(head -n 1 <<<"$step")
    deadline=$((SECONDS + 60))
    until eval "$command" >output 2>&1 && ! missing "$(tail -n +2 <<<"$step")" >lacking; do
        # A reader is slower than gossip and replication, so a command that only looks is repeated.
        if [[ ! $command =~ ^schism\ (logs|ctl\ show|ctl\ status) ]] || ((SECONDS > deadline)); then
            echo "\$ $command"
            tail -n 50 output lacking
            exit 1
        fi
    done
done
echo "played $# steps"
