//! Moves the files of a directory into a tree, and back.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use fuser::FileType;

use super::{Book, Inode, ROOT, Shared, State, Tree, Xattrs};
use crate::disk::orders::Faults;

impl Tree {
    /// Takes everything in `data` over, as durable. Contents are kept in the directory `contents`.
    pub(in super::super) fn adopt(
        data: &Path,
        contents: PathBuf,
        orders: &Path,
    ) -> io::Result<Tree> {
        fs::create_dir_all(&contents)?;
        let faults = Faults::open(orders)?;
        let root = Inode { xattrs: Xattrs::of(data), ..Inode::of(&fs::metadata(data)?) };
        let inodes = BTreeMap::from([(ROOT, root)]);
        let state = State { inodes, next: ROOT + 1, ..State::default() };
        let shared = Arc::new(Shared { ledger: Book::default(), faults });
        let tree = Tree { contents, shared, state: Mutex::new(state), recorder: None };
        let (mut ids, mut emptied) = (BTreeMap::new(), Vec::new());
        let mut rest = vec![(ROOT, data.to_owned())];
        while let Some((above, directory)) = rest.pop() {
            for entry in fs::read_dir(directory)? {
                let entry = entry?;
                let metadata = entry.metadata()?;
                let mut inode = Inode { xattrs: Xattrs::of(&entry.path()), ..Inode::of(&metadata) };
                if inode.kind == FileType::Symlink {
                    inode.target = fs::read_link(entry.path())?.into_os_string();
                }
                let kind = inode.kind;
                let id = *ids.entry(metadata.ino()).or_insert_with(|| tree.state().add(inode));
                if kind == FileType::RegularFile && !tree.content(id).exists() {
                    fs::rename(entry.path(), tree.content(id))?;
                } else if kind != FileType::Directory {
                    fs::remove_file(entry.path())?;
                }
                tree.state().names.change(0, vec![((above, entry.file_name()), Some(id))]);
                if kind == FileType::Directory {
                    rest.push((id, entry.path()));
                    emptied.push(entry.path());
                }
            }
        }
        emptied.iter().rev().try_for_each(fs::remove_dir)?;
        tree.state().names.commit(1);
        Ok(tree)
    }

    /// Gives all files back to the directory `data`, under their names.
    pub(in super::super) fn give_back(&self, data: &Path) -> io::Result<()> {
        let state = self.state();
        let mut rest = vec![(ROOT, data.to_owned())];
        while let Some((above, directory)) = rest.pop() {
            fs::create_dir_all(&directory)?;
            for (name, id) in state.names.within(above) {
                let (path, inode) = (directory.join(name), &state.inodes[&id]);
                match inode.kind {
                    FileType::Directory => rest.push((id, path)),
                    FileType::Symlink => symlink(&inode.target, path)?,
                    FileType::RegularFile => {
                        fs::hard_link(self.content(id), &path)?;
                        fs::set_permissions(path, Permissions::from_mode(inode.mode.into()))?;
                    }
                    // Sockets and pipes are of no use without their server.
                    _ => {}
                }
            }
        }
        fs::remove_dir_all(&self.contents)
    }
}
