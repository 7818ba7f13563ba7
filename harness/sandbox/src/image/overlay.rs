//! Mounts an image below a writable layer in memory, and adds the files of the harness to that layer.

use std::fs::{self, File, Permissions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use itertools::Itertools as _;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use rustix::fs::{XattrFlags, setxattr};

use super::Image;
use super::layer::{create_directories, remove};
use super::owners::Owners;
use crate::home::{resolve, write_file};
use crate::isolation;

/// Returns a new directory in memory whose entry `root` is the overlay. Its files belong to the harness, unless it
/// `has_owners`.
pub(super) fn mount_image(image: &Image, has_owners: bool) -> Result<PathBuf> {
    ensure!(isolation::inside().is_some(), "this process has no mount namespace of its own");
    let mounts = image.directory.join("mounts");
    let number = fs::read_dir(&mounts)?.count();
    if number == 0 {
        mount(Some("tmpfs"), &mounts, Some("tmpfs"), MsFlags::empty(), Some("mode=700"))?;
    }
    let mut layers = vec![image.root()];
    if has_owners {
        // All containers of the image share this layer, because a change of owner may copy the whole file.
        let owned = mounts.join("owners");
        if !owned.exists() {
            let root = mount_layers(&layers, &owned)?;
            Owners::read(&image.directory)?.restore(&root)?;
            umount2(&root, MntFlags::MNT_DETACH)?;
        }
        layers.insert(0, owned.join("upper"));
    }
    let directory = mounts.join(number.to_string());
    mount_layers(&layers, &directory)?;
    Ok(directory)
}

/// Returns the mount point.
fn mount_layers(layers: &[PathBuf], directory: &Path) -> Result<PathBuf> {
    let [upper, work, root] = ["upper", "work", "root"].map(|it| directory.join(it));
    [&upper, &work, &root].into_iter().try_for_each(|it| create_directories(it))?;
    // Options cannot contain every path, but they can name an open directory.
    let open: Vec<File> =
        [&upper, &work].into_iter().chain(layers).map(File::open).try_collect()?;
    let paths = open.iter().map(|it| format!("/proc/self/fd/{}", it.as_raw_fd())).collect_vec();
    let attempt = |more: &str| {
        let lower = paths[2..].join(":");
        let options = format!("lowerdir={lower},upperdir={},workdir={}{more}", paths[0], paths[1]);
        mount(Some("overlay"), &root, Some("overlay"), MsFlags::empty(), Some(options.as_str()))
    };
    // Only the machine's root has the attributes with which a layer changes an owner without a copy of the data.
    let is_trusted = setxattr(directory, "trusted.schism", b"", XattrFlags::empty()).is_ok();
    attempt(if is_trusted { ",metacopy=on" } else { ",userxattr" })
        .or_else(|_| attempt(""))
        .context("failed to mount an overlay, which needs root or Linux 5.11")?;
    Ok(root)
}

pub(super) fn write_etc(root: &Path, name: &str, text: &str) -> Result<()> {
    let path = create_directory(root, "etc".as_ref())?.join(name);
    remove(&path)?;
    write_file(&path, text)?;
    Ok(fs::set_permissions(path, Permissions::from_mode(0o644))?)
}

pub(super) fn create_directory(root: &Path, path: &Path) -> Result<PathBuf> {
    let resolved = resolve(root, path)?;
    create_directories(&resolved)
        .with_context(|| format!("failed to create {} in the image", path.display()))?;
    Ok(resolved)
}

/// Adds permissions to a file, if it exists.
pub(super) fn permit(path: &Path, bits: u32) -> Result<()> {
    if let Ok(metadata) = path.symlink_metadata()
        && metadata.permissions().mode() & bits != bits
    {
        fs::set_permissions(path, Permissions::from_mode(metadata.permissions().mode() | bits))?;
    }
    Ok(())
}
