# Runs on a host: fetches schism into the cache if it is not there, runs the agent, and removes the
# directory of its node.
#
# The text is the same for all hosts. Values arrive on standard input, and $1 is SSH_CONNECTION. Its
# lines are joined, and for SSH put in single quotes for any login shell. So commands end with
# semicolons, and there are no single quotes, backslashes or exclamation marks.
# shellcheck shell=sh disable=SC2015
read -r build && read -r bytes && IFS= read -r directory || exit;
cache="${XDG_CACHE_HOME:-$HOME/.cache}/schism";
program="$cache/$build/schism";
test -x "$program" || {
    mkdir -p "$cache/$build" || exit;
    echo "schism: send the program";
    head -c "$bytes" > "$program.$$" &&
        test "$(wc -c < "$program.$$")" -eq "$bytes" &&
        chmod 755 "$program.$$" &&
        mv -f "$program.$$" "$program" ||
        { rm -f "$program.$$"; exit 1; };
};
# If the agent is killed, the shell says so, perhaps to a connection that has ended.
trap : PIPE HUP;
home=$(mktemp -d "${directory:-$cache}/node.XXXXXXXX") || exit;
"$program" agent --home "$home" --ssh-connection "${1-}";
code=$?;
# If the agent was killed, its node may write for a moment longer.
rm -rf "$home" || { sleep 1; rm -rf "$home"; };
exit "$code"
