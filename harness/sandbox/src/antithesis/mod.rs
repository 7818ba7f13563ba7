//! What Antithesis SDKs and test commands expect of a container.
//!
//! Each container has a directory at [`MOUNT_POINT`], which all its users can write:
//!
//! | entry | holds |
//! |---|---|
//! | `sdk.jsonl` | events of SDKs that follow their environment variable |
//! | `library.jsonl` | events of SDKs that use the [`library`] |
//! | `.lost` | `1` if the library failed to write an event |
//! | `.templates` | the [`templates`] at the first start |
//! | `.paused` | nothing; it exists while the container is paused |
//! | `quiet/`, `.tmp*/` | requests for quiet periods; the output of each running test command |

pub mod library;
pub mod templates;

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::Result;
use rustix::fs::{XattrFlags, setxattr};

use crate::isolation::new_root::{Bind, NewRoot};
use crate::process::{NodeProcess, proc_stat};

/// The path of the shared directory in a container.
pub const MOUNT_POINT: &str = "/.antithesis";
/// The parent of the shared directory, in the node's directory. It keeps the machine's other users out.
pub(crate) const PARENT: &str = "antithesis";
/// The variables of every process that the harness starts in a container.
pub(crate) const VARIABLES: [(&str, &str); 3] = [
    (OUTPUT_VARIABLE, "/.antithesis/sdk.jsonl"),
    ("ANTITHESIS_OUTPUT_DIR", MOUNT_POINT),
    ("ANTITHESIS_STOP_FAULTS", "/.antithesis/quiet/stop-faults"),
];
const OUTPUT_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
const LOST_FLAG: &str = ".lost";
const FIRST_TEMPLATES: &str = ".templates";
/// `u::rwx,g::rwx,o::rwx` in the format of `linux/posix_acl_xattr.h`.
const OPEN_ACL: &[u8] = b"\x02\0\0\0\x01\0\x07\0\0\0\0\0\x04\0\x07\0\0\0\0\0\x20\0\x07\0\0\0\0\0";

/// Returns where the harness sees the [`MOUNT_POINT`] of the node at `home`.
pub fn shared_directory(home: &Path) -> PathBuf {
    home.join(PARENT).join("output")
}

/// Returns the file that exists while the container of the node at `home` is paused.
pub fn pause_flag(home: &Path) -> PathBuf {
    shared_directory(home).join(".paused")
}

/// Whether the only process of a container merely keeps it running for test commands.
pub fn is_idle(container: &NodeProcess) -> bool {
    let processes = container.processes().unwrap_or_default();
    let [pid] = processes[..] else { return false };
    let name = proc_stat::directory_of(pid).and_then(|it| fs::read_to_string(it.join("comm")));
    name.is_ok_and(|it| it == "sleep\n" || it == "tail\n")
}

/// Creates the shared directory, and returns its mount.
pub(crate) fn share_directory(home: &Path) -> Result<Bind> {
    let shared = shared_directory(home);
    fs::create_dir_all(&shared)?;
    fs::write(shared.join(LOST_FLAG), "0")?;
    fs::set_permissions(home.join(PARENT), Permissions::from_mode(0o700))?;
    fs::set_permissions(&shared, Permissions::from_mode(0o777))?;
    fs::set_permissions(shared.join(LOST_FLAG), Permissions::from_mode(0o666))?;
    // A default ACL overrides the umask, so one user can append to the file of another. Not all file systems have ACLs.
    let _ = setxattr(&shared, "system.posix_acl_default", OPEN_ACL, XattrFlags::empty());
    Ok(Bind::new(Some(&shared), MOUNT_POINT.as_ref()))
}

/// Replaces the library and lists the templates. *Requires* that all mounts are in place, and still writable.
///
/// Later starts change nothing: a library that the container has installed itself is the only sign of lost events.
pub(crate) fn prepare_first_start(container: &NewRoot) -> Result<()> {
    let list =
        crate::home::resolve(&container.root, &Path::new(MOUNT_POINT).join(FIRST_TEMPLATES))?;
    if list.exists() {
        return Ok(());
    }
    let search_path = container.environment.get("LD_LIBRARY_PATH").map_or("", String::as_str);
    library::replace(&container.root, search_path)?;
    Ok(fs::write(list, serde_json::to_vec(&templates::programs_in(&container.root))?)?)
}
