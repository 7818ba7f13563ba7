//! The metadata of crashed files that `tar -x` does not restore: exact modes and times, and extended attributes.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::SystemTime;

use rustix::fs::{XattrFlags, getxattr, listxattr, setxattr};
use serde::{Deserialize, Serialize};

/// The limit of Linux on a value, and on the list of names.
const XATTR_BYTES_MAX: usize = 1 << 16;

/// The metadata of a tree, by relative path.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Attributes(BTreeMap<String, Metadata>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Metadata {
    mode: u32,
    modified: SystemTime,
    xattrs: BTreeMap<String, Vec<u8>>,
}

impl Attributes {
    pub(super) fn read(root: &Path) -> io::Result<Attributes> {
        let mut files = BTreeMap::new();
        visit(root, ".", &mut |path, name| {
            let metadata = path.metadata()?;
            let mode = metadata.permissions().mode() & 0o1777;
            let modified = metadata.modified()?;
            files.insert(name.to_owned(), Metadata { mode, modified, xattrs: read_xattrs(path)? });
            Ok(())
        })?;
        Ok(Attributes(files))
    }

    pub(super) fn restore(&self, root: &Path) -> io::Result<()> {
        visit(root, ".", &mut |path, name| {
            let Some(metadata) = self.0.get(name) else { return Ok(()) };
            for (key, value) in &metadata.xattrs {
                setxattr(path, key.as_str(), value, XattrFlags::empty())?;
            }
            File::open(path)?.set_modified(metadata.modified)?;
            fs::set_permissions(path, Permissions::from_mode(metadata.mode & 0o1777))
        })
    }
}

/// Calls `action` for each file and directory, but not for links.
fn visit(
    path: &Path,
    name: &str,
    action: &mut dyn FnMut(&Path, &str) -> io::Result<()>,
) -> io::Result<()> {
    let kind = path.symlink_metadata()?.file_type();
    if kind.is_dir() {
        for entry in path.read_dir()? {
            let entry = entry?;
            visit(&entry.path(), &format!("{name}/{}", entry.file_name().display()), action)?;
        }
    }
    if kind.is_dir() || kind.is_file() { action(path, name) } else { Ok(()) }
}

/// Reads those that any user may set.
fn read_xattrs(path: &Path) -> io::Result<BTreeMap<String, Vec<u8>>> {
    let mut buffer = vec![0_u8; XATTR_BYTES_MAX];
    // The file system may not support them.
    let length = listxattr(path, &mut buffer[..]).unwrap_or(0);
    let names = String::from_utf8_lossy(&buffer[..length]).into_owned();
    let mut xattrs = BTreeMap::new();
    for name in names.split('\0').filter(|it| it.starts_with("user.")) {
        let length = getxattr(path, name, &mut buffer[..])?;
        xattrs.insert(name.to_owned(), buffer[..length].to_vec());
    }
    Ok(xattrs)
}
