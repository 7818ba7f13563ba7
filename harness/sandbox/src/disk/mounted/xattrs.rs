//! The extended attributes of an inode. Only the namespace `user` is supported.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::errno::Errno;
use nix::libc::{XATTR_CREATE, XATTR_REPLACE};
use rustix::fs::{lgetxattr, llistxattr};

#[derive(Clone, Debug, Default)]
pub(super) struct Xattrs(BTreeMap<OsString, Vec<u8>>);

impl Xattrs {
    pub(super) fn get(&self, name: &OsStr) -> io::Result<Vec<u8>> {
        Ok(self.0.get(name).ok_or(Errno::ENODATA)?.clone())
    }

    /// Reads the attributes of a file of the system. One that supports none has none.
    pub(super) fn of(path: &Path) -> Xattrs {
        let read = |get: &dyn Fn(&mut [u8]) -> rustix::io::Result<usize>| {
            let mut bytes = vec![0; get(&mut []).ok()?];
            get(&mut bytes).ok().map(|_| bytes)
        };
        let names = read(&|buffer| llistxattr(path, buffer)).unwrap_or_default();
        let names =
            names.split(|it| *it == 0).filter(|it| it.starts_with(b"user.")).map(OsStr::from_bytes);
        Xattrs(
            names
                .filter_map(|name| {
                    Some((name.into(), read(&|buffer| lgetxattr(path, name, buffer))?))
                })
                .collect(),
        )
    }

    pub(super) fn entries(&self) -> Vec<(OsString, Vec<u8>)> {
        self.0.clone().into_iter().collect()
    }

    /// Returns all names, each followed by a zero byte.
    pub(super) fn list(&self) -> Vec<u8> {
        self.0.keys().flat_map(|name| [name.as_encoded_bytes(), b"\0"].concat()).collect()
    }

    /// Sets an attribute. `flags` are those of setxattr(2).
    pub(super) fn set(&mut self, name: &OsStr, value: &[u8], flags: i32) -> io::Result<()> {
        match self.0.contains_key(name) {
            _ if !name.as_encoded_bytes().starts_with(b"user.") => Err(Errno::EOPNOTSUPP.into()),
            true if flags & XATTR_CREATE != 0 => Err(Errno::EEXIST.into()),
            false if flags & XATTR_REPLACE != 0 => Err(Errno::ENODATA.into()),
            _ => {
                self.0.insert(name.to_owned(), value.to_owned());
                Ok(())
            }
        }
    }

    pub(super) fn remove(&mut self, name: &OsStr) -> io::Result<()> {
        Ok(self.0.remove(name).map(drop).ok_or(Errno::ENODATA)?)
    }
}
