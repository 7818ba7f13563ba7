//! The metadata of crashed files that `tar -x` does not restore: exact modes and times, and extended attributes.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{XattrFlags, getxattr, listxattr, setxattr};
use serde::{Deserialize, Serialize};
use walkdir::WalkDir;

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
        visit(root, &mut |path, name| {
            let metadata = path.metadata()?;
            let mode = metadata.permissions().mode() & 0o1777;
            let modified = metadata.modified()?;
            files.insert(name.to_owned(), Metadata { mode, modified, xattrs: read_xattrs(path)? });
            Ok(())
        })?;
        Ok(Attributes(files))
    }

    pub(super) fn restore(&self, root: &Path) -> io::Result<()> {
        visit(root, &mut |path, name| {
            let Some(metadata) = self.0.get(name) else { return Ok(()) };
            for (key, value) in &metadata.xattrs {
                setxattr(path, key.as_str(), value, XattrFlags::empty())?;
            }
            File::open(path)?.set_modified(metadata.modified)?;
            fs::set_permissions(path, Permissions::from_mode(metadata.mode & 0o1777))
        })
    }
}

/// Calls `action` for each file and directory with a name such as `./a`, contents first, but not for links.
fn visit(root: &Path, action: &mut dyn FnMut(&Path, &str) -> io::Result<()>) -> io::Result<()> {
    for entry in WalkDir::new(root).follow_root_links(false).contents_first(true) {
        let entry = entry?;
        if entry.file_type().is_dir() || entry.file_type().is_file() {
            let name: PathBuf = Path::new(".").iter().chain(entry.relative_path()).collect();
            action(entry.path(), &name.to_string_lossy())?;
        }
    }
    Ok(())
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
