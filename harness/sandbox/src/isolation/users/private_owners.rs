//! Lets a server that root has started use another user's private directory, as under `sudo` in a home of mode 750.
//!
//! A capability applies only to files whose owner and group are mapped. So the server's user namespace also maps the
//! owners of such directories, and the server keeps `CAP_DAC_OVERRIDE`. The files of other users stay closed to it.
//!
//! Source: `user_namespaces(7)`, "Operation of file-related capabilities".

use std::collections::BTreeSet;
use std::fs::{File, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::Result;
use itertools::Itertools as _;
use nix::sched::{CloneFlags, setns};
use nix::unistd::{getegid, geteuid};

use super::id_maps::{NOBODY, is_mapped};
use super::real::with_namespace;
use crate::isolation::identity::{Identity, keep_file_access};
use crate::isolation::namespaces::OWN_PROCESS;

/// The server sees the owners under ids from this one, because their own may equal the server's.
const FIRST_ID: u32 = 65000;

/// The other users whose private directories a server needs.
#[derive(Default)]
pub(crate) struct PrivateOwners {
    users: BTreeSet<u32>,
    groups: BTreeSet<u32>,
}

impl PrivateOwners {
    /// Finds the owners on the way to each of `paths` that exists and is closed to other users.
    pub(crate) fn of<'a>(paths: impl Iterator<Item = &'a Path>) -> PrivateOwners {
        let mut owners = PrivateOwners::default();
        // Both a link and its target must be reachable.
        for path in paths.flat_map(|it| [std::path::absolute(it), it.canonicalize()]).flatten() {
            let files =
                path.ancestors().flat_map(Path::metadata).filter(has_other_owner).collect_vec();
            if files.iter().any(|it| it.is_dir() && it.mode() & 0o005 != 0o005) {
                owners.users.extend(files.iter().map(Metadata::uid));
                owners.groups.extend(files.iter().map(Metadata::gid));
            }
        }
        owners
    }

    /// Makes this process `user` in a namespace of its own, with access to the owners' files.
    pub(crate) fn assume(&self, user: Identity) -> Result<()> {
        if self.users.is_empty() {
            return user.assume(OWN_PROCESS.as_ref());
        }
        let map = |kind: &str| match kind {
            "uid" => id_map(user.uid, geteuid().as_raw(), &self.users),
            _ => id_map(user.gid, getegid().as_raw(), &self.groups),
        };
        setns(with_namespace(map, |path| File::open(path))?, CloneFlags::CLONE_NEWUSER)?;
        Ok(keep_file_access()?)
    }
}

/// An owner that is not mapped appears as [`NOBODY`], so an ordinary user's run finds none.
fn has_other_owner(file: &Metadata) -> bool {
    let is_known = |kind, id| id != NOBODY && is_mapped(kind, id);
    file.uid() != geteuid().as_raw() && is_known("uid", file.uid()) && is_known("gid", file.gid())
}

fn id_map(inside: u32, own: u32, others: &BTreeSet<u32>) -> String {
    let others = (FIRST_ID..).zip(others.iter().copied().filter(|id| *id != own));
    others
        .chain([(inside, own)])
        .map(|(inside, outside)| format!("{inside} {outside} 1"))
        .join("\n")
}
