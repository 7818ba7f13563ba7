//! Decides where the volumes of an image are on the node's disk.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::{Image, RunOptions};
use crate::home::resolve;

/// A directory of an image that is on the node's disk.
pub(super) struct Volume {
    /// Its absolute path in the image, without symbolic links.
    pub(super) path: PathBuf,
    /// Its path relative to the disk. Empty for the only volume.
    pub(super) subdirectory: PathBuf,
}

impl Image {
    /// Returns the outermost of the image's volumes and the `chosen` one, for the node whose directory is `home`.
    pub(super) fn volumes(&self, chosen: Option<&str>, home: &Path) -> Result<Vec<Volume>> {
        let declared = self.config.process.iter().flat_map(|it| it.volumes.iter().flatten());
        let (mut paths, root) = (Vec::new(), self.root());
        for name in declared.map(|(name, _)| name.as_str()).chain(chosen) {
            let path = self.canonicalize(name)?;
            if home.starts_with(&path) {
                ensure!(
                    Some(name) != chosen,
                    "the volume {name} would hide the run directory; use `--runs`"
                );
            } else if !resolve(&root, &path)?.is_file() {
                paths.push(path);
            }
        }
        paths.sort();
        paths.dedup_by(|inner, outer| inner.starts_with(outer));
        let volume = |path: &PathBuf| {
            let subdirectory = if paths.len() == 1 { PathBuf::new() } else { subdirectory(path) };
            Volume { path: path.clone(), subdirectory }
        };
        Ok(paths.iter().map(volume).collect())
    }

    /// Returns the image's volumes at which `options` mount nothing.
    pub(super) fn anonymous_volumes(
        &self,
        options: &RunOptions,
        home: &Path,
    ) -> Result<Vec<Volume>> {
        let mut volumes = self.volumes(None, home)?;
        for target in options.mounts.iter().map(|it| &it.target).chain(&options.tmpfs) {
            let target = self.canonicalize(&target.to_string_lossy())?;
            volumes.retain(|it| it.path != target);
        }
        for volume in &mut volumes {
            volume.subdirectory = subdirectory(&volume.path);
        }
        Ok(volumes)
    }

    /// Returns the path of the `chosen` volume, relative to the disk.
    pub fn locate_volume(&self, chosen: &str, home: &Path) -> Result<PathBuf> {
        let (volumes, path) = (self.volumes(Some(chosen), home)?, self.canonicalize(chosen)?);
        let locate = |it: &Volume| Some(it.subdirectory.join(path.strip_prefix(&it.path).ok()?));
        volumes.iter().find_map(locate).with_context(|| format!("the volume {chosen} is a file"))
    }

    fn canonicalize(&self, path: &str) -> Result<PathBuf> {
        let root = self.root();
        Ok(Path::new("/").join(resolve(&root, path.as_ref())?.strip_prefix(&root)?))
    }
}

fn subdirectory(volume: &Path) -> PathBuf {
    format!("volume{}", volume.to_string_lossy().replace('/', "-")).into()
}
