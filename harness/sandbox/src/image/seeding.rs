//! Gives the volumes of a node their initial files and owners.

use anyhow::Result;

use super::mounts::{CopyOwners, Mount};
use super::owners::Ownership;
use super::rootfs::Rootfs;
use crate::disk::DataDirectory;
use crate::home::{data_directory_of, resolve};

impl Rootfs {
    /// Copies the image's contents of each volume to a new disk, as Docker does.
    pub fn seed_volumes(&mut self, data: &DataDirectory) -> Result<()> {
        let root = &self.settings.root;
        let owners = self.has_real_users().then_some(CopyOwners {
            user: self.settings.user.identity,
            knows_machine_owners: !self.image.is_adopted,
        });
        for mount in &self.mounts {
            mount.seed(root, &self.home, owners)?;
        }
        self.mounts.retain(|it| it.storage.starts_with(data_directory_of(&self.home)));
        for volume in &self.volumes {
            let source = resolve(root, &volume.path)?;
            data.seed(&volume.subdirectory, &source)?;
            if owners.is_some() {
                Ownership::of(&source.metadata()?)
                    .apply(&data.path().join(&volume.subdirectory))?;
            }
        }
        for (directory, ownership) in &self.volume_owners {
            ownership.apply(directory)?;
        }
        data.settle()
    }

    /// Remembers the owners of its volumes. A job may have set them, and is not repeated for a wiped disk.
    pub(super) fn remember_volume_owners(&mut self) {
        if !self.has_real_users() || !self.volume_owners.is_empty() {
            return;
        }
        for Mount { storage, .. } in &self.mounts {
            if let Ok(metadata) = storage.symlink_metadata() {
                self.volume_owners.push((storage.clone(), Ownership::of(&metadata)));
            }
        }
    }
}
