//! Brings the files of earlier releases up to date.

use std::path::Path;
use std::{fs, io};

use crate::image::owners;

/// Adds the table of owners from the newly `unpacked` image to a `cached` one that lacks it. The cached files stay,
/// because a run may be using them. Returns false if there is no cached image.
pub(crate) fn upgrade_cached_image(cached: &Path, unpacked: &Path) -> io::Result<bool> {
    if !cached.exists() {
        return Ok(false);
    }
    fs::rename(unpacked.join(owners::FILE), cached.join(owners::FILE))?;
    Ok(true)
}
