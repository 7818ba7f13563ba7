#!/usr/bin/env bash
# Puts `schism` on the path of the later steps of a job: from PACKAGE, a path or URL, or else compiled from git.
set -euo pipefail

fail() { printf 'error: %s\n' "$*" >&2; exit 254; }
home=$(mktemp -d "$RUNNER_TEMP/schism.XXXXXX")

unpack() {
    local archive=$PACKAGE sum
    if [[ $PACKAGE =~ ^https?:// ]]; then
        archive=$home/package.tar.gz
        curl --fail --silent --show-error --location --retry 3 --output "$archive" --url "$PACKAGE" ||
            fail "failed to download ${PACKAGE%%\?*}; fetch a private package in a step before, and give its path"
    fi
    [ -f "$archive" ] || fail "the package $PACKAGE is no file; a relative path starts at $PWD"
    if [ -n "$SHA256" ]; then
        read -r sum _ < <(sha256sum <"$archive")
        [ "$sum" = "${SHA256,,}" ] || fail "the package has the checksum $sum, not $SHA256"
    fi
    mkdir "$home/bin"
    if ! tar -xzf - -C "$home/bin" --strip-components=1 <"$archive" || [ ! -x "$home/bin/schism" ]; then
        fail "the package is no archive that \`cargo ci package\` has made"
    fi
}

compile() {
    local repository=${REPOSITORY:-} revision=${REVISION:-} selector=()
    [ -z "$SHA256" ] || fail "the input \`sha256\` needs a \`package\`"
    if [ -z "$repository" ]; then
        [ -n "$ACTION_REPOSITORY" ] || fail "a copy of this action needs the input \`package\` or \`repository\`"
        repository=$GITHUB_SERVER_URL/$ACTION_REPOSITORY
        revision=${revision:-$ACTION_REVISION}
    fi
    # Cargo must be told which kind of name it is.
    if [ -z "$revision" ]; then
        selector=()
    elif git ls-remote --exit-code -- "$repository" "refs/tags/$revision" >/dev/null; then
        selector=("--tag=$revision")
    elif git ls-remote --exit-code -- "$repository" "refs/heads/$revision" >/dev/null; then
        selector=("--branch=$revision")
    else
        selector=("--rev=$revision")
    fi
    # In the checkout, a rust-toolchain.toml of the user would choose the compiler.
    cd "$home"
    cargo install --locked --root="$home" --git="$repository" "${selector[@]}" schism
}

if [ -n "$PACKAGE" ]; then unpack; else compile; fi
"$home/bin/schism" --version
echo "$home/bin" >>"$GITHUB_PATH"
