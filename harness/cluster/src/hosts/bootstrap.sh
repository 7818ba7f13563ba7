# Runs on a host: fetches schism into the cache if it is not there, runs the agent, and removes the
# directory of its node.
#
# The text is the same for all hosts. Values arrive on standard input, and $1 is SSH_CONNECTION. Its
# lines are joined, and for SSH put in single quotes for any login shell. So commands end with
# semicolons, and there are no single quotes, backslashes or exclamation marks.
# shellcheck shell=sh disable=SC2015
read -r build && read -r bytes && IFS= read -r directory ||
    { echo "schism: standard input does not reach the host" >&2; exit 1; };
cache="${XDG_CACHE_HOME:-$HOME/.cache}/schism";
# A container often has a read-only root file system, and a volume for the data.
test -z "$directory" || test -x "$cache/$build/schism" ||
    { mkdir -p "$cache/$build" 2> /dev/null && test -w "$cache/$build"; } ||
    cache="$directory/schism-cache";
program="$cache/$build/schism";
# The shell may write to a connection that has ended, and must still remove its files.
trap : PIPE HUP;
unusable() {
    rm -f "$program.$$";
    echo "schism: cannot keep and run a program in $cache; XDG_CACHE_HOME names another place, as does the key directory of a host with a read-only home" >&2;
    exit 1;
};
test -x "$program" || {
    mkdir -p "$cache/$build" || unusable;
    echo "schism: send the program";
    head -c "$bytes" > "$program.$$" &&
        test "$(wc -c < "$program.$$")" -eq "$bytes" &&
        chmod 755 "$program.$$" &&
        test -x "$program.$$" &&
        mv -f "$program.$$" "$program" ||
        unusable;
};
home=$(mktemp -d "${directory:-$cache}/node.XXXXXXXX") || exit;
"$program" agent --home "$home" --ssh-connection "${1-}";
code=$?;
# The shell says only "not found" if the loader of a dynamically linked program is missing.
case "$code" in 126|127)
    echo "schism: this build does not run on the host, which needs the same architecture and glibc; use a static build" >&2;;
esac;
# If the agent was killed, its node may write for a moment longer.
rm -rf "$home" || { sleep 1; rm -rf "$home"; };
exit "$code"
