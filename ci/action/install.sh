#!/usr/bin/env bash
# Puts `schism` on the path of the later steps of a job, from the first source that applies: the input `package`, the
# release of the revision, or git if the inputs name another revision than that of the action. If none does, it asks
# the next steps to build the action's own checkout, through the outputs `build`, `cache-key` and `root`.
set -euo pipefail

fail() { printf 'error: %s\n' "$*" >&2; exit 254; }
download() { curl --fail --silent --show-error --location --retry 3 --output "$2" --url "$1"; }

home=$(mktemp -d "$RUNNER_TEMP/schism.XXXXXX")
repository=$REPOSITORY
revision=$REVISION
if [ -z "$repository" ] && [ -n "$ACTION_REPOSITORY" ]; then
    repository=$GITHUB_SERVER_URL/$ACTION_REPOSITORY
    revision=${revision:-$ACTION_REVISION}
fi

unpack() {
    local archive=$1 expected=$2 sum
    if [ -n "$expected" ]; then
        read -r sum _ < <(sha256sum <"$archive")
        [ "$sum" = "${expected,,}" ] || fail "the package has the checksum $sum, not $expected"
    fi
    mkdir "$home/bin"
    if ! tar -xzf - -C "$home/bin" --strip-components=1 <"$archive" || [ ! -x "$home/bin/schism" ]; then
        fail "the package is not an archive made by \`cargo ci package\`"
    fi
}

install_package() {
    local archive=$PACKAGE
    if [[ $PACKAGE =~ ^https?:// ]]; then
        archive=$home/package.tar.gz
        download "$PACKAGE" "$archive" ||
            fail "failed to download ${PACKAGE%%\?*}; fetch a private package in an earlier step, and give its path"
    fi
    [ -f "$archive" ] || fail "the package $PACKAGE is not a file; a relative path starts at $PWD"
    unpack "$archive" "$SHA256"
}

# Fails if the revision has no release that this job may read, as in a private repository.
download_release() {
    [[ $revision =~ ^v[0-9] && $repository =~ ^https?:// ]] || return 1
    local url
    url=${repository%.git}/releases/download/$revision/schism-${revision#v}-$(uname -m)-unknown-linux-gnu.tar.gz
    download "$url" "$home/release.tar.gz" && download "$url.sha256" "$home/release.sha256" && return
    echo "The release $revision could not be downloaded."
    return 1
}

install_release() {
    local expected=${SHA256:-$(cut -d ' ' -f 1 "$home/release.sha256")}
    [ -n "$expected" ] || fail "the checksum file of the release $revision is empty"
    unpack "$home/release.tar.gz" "$expected"
}

install_from_git() {
    local selector=()
    [ -n "$repository" ] || fail "in a copy of this action, the input \`revision\` needs a \`repository\`"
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

# The key is a hash of the sources, because the checkout of an action has no git history and a branch may move.
request_build() {
    cd "$GITHUB_ACTION_PATH/../.."
    [ -f harness/Cargo.toml ] || fail "a copy of this action needs the input \`package\` or \`repository\`"
    local hash key
    hash=$(find Cargo.toml Cargo.lock rust-toolchain.toml checker ci harness results store workloads \
        -name target -prune -o -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
    key=schism-$(uname -m)-$(getconf GNU_LIBC_VERSION | tr ' ' - || true)-${hash:0:32}
    printf '%s\n' build=true "cache-key=$key" "root=$RUNNER_TEMP/$key" >>"$GITHUB_OUTPUT"
}

if [ -n "$PACKAGE" ]; then
    install_package
elif download_release; then
    install_release
elif [ -n "$SHA256" ]; then
    fail "the input \`sha256\` needs a \`package\` or a release"
elif [ -n "$REPOSITORY$REVISION" ]; then
    install_from_git
else
    request_build
    exit
fi
"$home/bin/schism" --version
echo "$home/bin" >>"$GITHUB_PATH"
