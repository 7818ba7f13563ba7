//! A directory tree in memory. Copies share what they do not change.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::libc::{S_IFDIR, S_IFLNK, S_IFMT, S_IFREG};
use rustix::fs::{XattrFlags, lsetxattr};
use xxhash_rust::xxh3::Xxh3;

use super::content::{Content, Corruption};
use super::{Attributes, Change, Id};
use crate::disk::mounted::{Place, ROOT, apply, shape};
use crate::disk::{FilePattern, glob};

/// May move an earlier version of a file to a path, and then returns its content.
type Reuse<'a> = &'a mut dyn FnMut(Id, &Path) -> io::Result<Option<Arc<Content>>>;

/// The files of a disk at one moment.
#[derive(Clone, Default)]
pub struct Snapshot {
    names: Arc<BTreeMap<Place, Id>>,
    inodes: BTreeMap<Id, Inode>,
    /// Whether a crash has left it, and lost the last byte of the last append that lengthened a file.
    pub(super) has_zero_tail: bool,
}

#[derive(Clone)]
struct Inode {
    attributes: Attributes,
    content: Arc<Content>,
}

/// A block of a file that holds data.
#[derive(Clone, Debug)]
pub struct Block {
    /// Relative to the directory.
    pub path: PathBuf,
    /// Its first byte.
    pub offset: u64,
    file: Id,
}

impl Block {
    /// Returns its path without numbers and random names.
    pub fn shape(&self) -> String {
        shape(&self.path.to_string_lossy())
    }
}

impl Snapshot {
    pub(super) fn set_attributes(&mut self, id: Id, attributes: Attributes) {
        let content = self.inodes.remove(&id).map_or_default(|it| it.content);
        self.inodes.insert(id, Inode { attributes, content });
    }

    pub(super) fn attributes(&mut self, id: Id) -> Option<&mut Attributes> {
        self.inodes.get_mut(&id).map(|it| &mut it.attributes)
    }

    /// *Panics* if the file does not exist.
    pub(super) fn content(&mut self, file: Id) -> &mut Content {
        Arc::make_mut(
            &mut self
                .inodes
                .get_mut(&file)
                .expect("changes of forgotten files are dropped")
                .content,
        )
    }

    /// Changes names, and returns the inodes that had them.
    pub(super) fn rename(&mut self, change: &Change) -> Vec<Id> {
        let former =
            change.iter().filter_map(|(place, _)| self.names.get(place).copied()).collect();
        apply(change, Arc::make_mut(&mut self.names));
        former
    }

    pub(super) fn look_up(&self, place: &Place) -> Option<Id> {
        self.names.get(place).copied()
    }

    pub(super) fn last_id(&self) -> Id {
        self.inodes.keys().next_back().copied().unwrap_or(ROOT)
    }

    /// Returns the content of a large file, unless its extended attributes would carry over to another state.
    pub(super) fn reusable_content(&self, file: Id) -> Option<&Arc<Content>> {
        let Inode { attributes, content } = &self.inodes[&file];
        (content.has_base() && attributes.xattrs.is_empty()).then_some(content)
    }

    pub(super) fn named(&self) -> BTreeSet<Id> {
        self.names.values().copied().collect()
    }

    pub(super) fn forget(&mut self, id: Id) {
        self.inodes.remove(&id);
    }

    /// Lists everything that can be reached from the root, each directory before its entries.
    pub(super) fn entries(&self) -> Vec<(PathBuf, Id)> {
        let (mut entries, mut next) = (vec![(PathBuf::new(), ROOT)], 0);
        while let Some((path, id)) = entries.get(next).cloned() {
            let within = self.names.range((id, OsString::new())..(id + 1, OsString::new()));
            // Under another model, a restart may have renamed a file that no longer exists.
            let within = within.filter(|(_, id)| self.inodes.contains_key(*id));
            entries.extend(within.map(|((_, name), id)| (path.join(name), *id)));
            next += 1;
        }
        entries
    }

    /// Returns a hash of all names, links, attributes and contents. Times are left out.
    pub fn digest(&self) -> u64 {
        use std::hash::Hash as _;
        let (mut hash, mut first_names) = (Xxh3::new(), BTreeMap::new());
        for (index, (path, id)) in self.entries().into_iter().enumerate() {
            let Inode { attributes: Attributes { mode, link_target, xattrs, .. }, content } =
                &self.inodes[&id];
            let first_name = *first_names.entry(id).or_insert(index);
            (path.as_os_str(), first_name, mode, link_target, xattrs, content.digest())
                .hash(&mut hash);
        }
        hash.digest()
    }

    /// Lists the blocks with data of the files that match `pattern`, file by file.
    pub fn blocks(&self, pattern: &FilePattern) -> io::Result<Vec<Block>> {
        self.blocks_up_to(pattern, u64::MAX)
    }

    /// Like [`blocks`](Self::blocks), but of a large initial file, it lists only the first `base_limit` blocks
    /// and those that have changed.
    pub fn blocks_up_to(&self, pattern: &FilePattern, base_limit: u64) -> io::Result<Vec<Block>> {
        let (files, mut blocks) = (glob(&pattern.files)?, Vec::new());
        for (path, file) in self.entries() {
            if files.is_match(&path.to_string_lossy()) {
                let offsets = self.inodes[&file].content.blocks(base_limit)?.into_iter();
                blocks.extend(offsets.map(|offset| Block { path: path.clone(), offset, file }));
            }
        }
        Ok(blocks)
    }

    /// Corrupts `block`, and returns the bytes that this affects.
    pub fn corrupt(
        &mut self,
        block: &Block,
        corruption: Corruption,
    ) -> io::Result<std::ops::Range<u64>> {
        self.content(block.file).corrupt(block.offset, corruption)
    }

    /// Creates the tree in `directory`, which must be empty or absent. Sockets and pipes are left out.
    pub fn write_to(&self, directory: &Path) -> io::Result<()> {
        self.write_reusing(directory, &mut |_, _| Ok(None))
    }

    pub(super) fn write_reusing(&self, directory: &Path, reuse: Reuse<'_>) -> io::Result<()> {
        let mut written = BTreeMap::<Id, PathBuf>::new();
        for (path, id) in self.entries() {
            let path = directory.join(path);
            if let Some(first) = written.get(&id) {
                fs::hard_link(first, path)?;
            } else if self.inodes[&id].create(&path, reuse(id, &path)?.as_deref())? {
                written.insert(id, path);
            }
        }
        Ok(())
    }
}

impl Inode {
    /// Returns whether its type is supported. With an `old` content, the file exists already.
    fn create(&self, path: &Path, old: Option<&Content>) -> io::Result<bool> {
        let Attributes { mode, owner: (user, group), modified, link_target, xattrs } =
            &self.attributes;
        match mode & S_IFMT {
            S_IFDIR => fs::create_dir_all(path)?,
            S_IFLNK => return symlink(link_target, path).map(|()| true),
            S_IFREG => {
                let file = File::options().write(true).create_new(old.is_none()).open(path)?;
                self.content.write_to(&file, old.unwrap_or(&Content::default()))?;
                file.set_modified(*modified)?;
            }
            _ => return Ok(false),
        }
        for (name, value) in xattrs {
            lsetxattr(path, name.as_os_str(), value, XattrFlags::empty())?;
        }
        // A user namespace may not map the owner.
        let _ = lchown(path, Some(*user), Some(*group));
        let kept_bits = if mode & S_IFMT == S_IFDIR { 0o3777 } else { 0o1777 };
        fs::set_permissions(path, Permissions::from_mode(mode & kept_bits)).map(|()| true)
    }
}
