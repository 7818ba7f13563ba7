# shellcheck shell=bash
# Assertions for scripts that run in a cluster. A script that fails exits with 99.
set -Eeu
trap 'echo "script failed: $BASH_COMMAND" >&2; exit 99' ERR

ctl() { schism ctl "$@"; }

# exits CODE REGEX COMMAND…: asserts the exit code and the output of a command.
exits() {
    local output code=0
    output=$(trap - ERR; "${@:3}" 2>&1) || code=$?
    [[ $code = "$1" && $output =~ $2 ]] && return
    echo "expected $1 and /$2/ from ${*:3}, got $code: $output" >&2
    return 1
}

prints() { exits 0 "$@"; }

eventually() {
    local deadline=$((SECONDS + 60))
    until "$@" 2>/dev/null; do
        ((SECONDS < deadline)) || { "$@"; return; }
        sleep 0.05
    done
}

# resp HOST:PORT WORD…: sends a command to the bundled store, and prints the reply.
resp() (
    exec 3<>"/dev/tcp/${1/://}"
    printf '%s\r\n' "${*:2}" >&3
    read -r reply <&3
    if [[ $reply = \$[0-9]* ]]; then read -r reply <&3; fi
    echo "${reply%$'\r'}"
)
