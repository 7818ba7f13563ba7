#!/usr/bin/env bash
# Builds the action's own checkout into INSTALL_ROOT, unless the cache has put a working binary there, and puts it on
# the path of the later steps.
set -euo pipefail

if ! "$INSTALL_ROOT/bin/schism" --version 2>/dev/null; then
    # Here the rust-toolchain.toml of schism chooses the compiler, and not that of the user.
    cd "$GITHUB_ACTION_PATH/../.."
    cargo install --locked --force --root="$INSTALL_ROOT" --target-dir="$RUNNER_TEMP/schism-target" --path=harness
    echo compiled=true >>"$GITHUB_OUTPUT"
fi
echo "$INSTALL_ROOT/bin" >>"$GITHUB_PATH"
