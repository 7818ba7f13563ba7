//! Keeps the data of a filled cluster for later runs, because filling takes five times as long as the rest.

use std::path::Path;
use std::{fs, io};

/// Copies the data directories in `from` to `to`. *Requires* that no node uses them.
pub(crate) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    for node in fs::read_dir(from)? {
        let node = node?;
        if !node.file_type()?.is_dir() {
            continue;
        }
        let directory = to.join(node.file_name());
        fs::create_dir_all(&directory)?;
        for file in fs::read_dir(node.path())? {
            let name = file?.file_name();
            let (original, copy) = (node.path().join(&name), directory.join(&name));
            // Tables never change, so they can be shared.
            if name.to_string_lossy().starts_with("table-") {
                fs::hard_link(original, copy)?;
            } else {
                fs::copy(original, &copy)?;
                fs::File::open(copy)?.sync_all()?;
            }
        }
    }
    Ok(())
}
