//! Lets tests that run as root start programs as an ordinary user.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

/// The user and group id of `nobody`.
pub(crate) const NOBODY: u32 = 65534;

/// Makes `program` executable at `path` for every user, who may have no access to the checkout.
pub(crate) fn install(program: &Path, path: &Path) {
    let is_public = fs::metadata(program).unwrap().mode() & 0o005 == 0o005;
    if !is_public || fs::hard_link(program, path).is_err() {
        fs::copy(program, path).unwrap();
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
}
