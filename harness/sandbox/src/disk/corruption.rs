//! Durably corrupts one file that matches a pattern.

use std::fs::File;
use std::io;
use std::path::Path;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::copy::has_same_bytes;
use super::damage::{cut, files_with_content, flip_bit};
use super::glob;
use super::ledger::ROOM;

/// How a file is corrupted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CorruptionMode {
    /// One bit is flipped.
    #[default]
    BitFlip,
    /// The file is truncated.
    Truncation,
    /// The file gets the contents that it had when the fault began.
    OldCopy,
}

/// Corrupts a random matching file below `data`. Old contents come from the directory `copy`.
/// *Returns* a description of the change, or `None` if no file could be changed.
pub(super) fn corrupt(
    data: &Path,
    copy: &Path,
    pattern: &str,
    mode: CorruptionMode,
    rng: &mut ChaCha8Rng,
) -> io::Result<Option<String>> {
    let (pattern, mut files) = (glob(pattern)?, files_with_content(data)?);
    files.shuffle(rng);
    for (path, content) in files {
        let name = path.strip_prefix(data).expect("the file was found below `data`");
        if name.starts_with(ROOM) || !pattern.is_match(&name.to_string_lossy()) {
            continue;
        }
        let mut file = File::options().read(true).write(true).open(&path)?;
        let (offset, old) = (rng.random_range(0..content), copy.join(name));
        let change = match mode {
            CorruptionMode::BitFlip => {
                flip_bit(&file, offset, rng).map(|_| format!("a bit at byte {offset}"))?
            }
            CorruptionMode::Truncation => {
                format!("truncated by {} bytes to {offset}", cut(&file, offset)?)
            }
            CorruptionMode::OldCopy => {
                if !old.is_file()
                    || old.metadata()?.len() == file.metadata()?.len()
                        && has_same_bytes(&path, &old)?
                {
                    continue;
                }
                file.set_len(0)?;
                format!("an old copy of {} bytes", io::copy(&mut File::open(old)?, &mut file)?)
            }
        };
        // Otherwise a later power loss could undo the corruption.
        file.sync_all()?;
        return Ok(Some(format!("{}: {change}", name.display())));
    }
    Ok(None)
}
