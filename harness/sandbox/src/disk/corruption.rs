//! Damages files at rest: flips a bit, or cuts off the end.
//!
//! Only bytes with content can be damaged usefully. The log has preallocated space at its end, and
//! a flipped bit among those zeros would prove nothing. So the *content* of a file ends at its last
//! byte that is not zero. Each file with content has the same chance, because otherwise the largest
//! tables would take nearly all damage and the manifest none. Within a file, each byte of the
//! content has the same chance.
//!
//! *Limitation*: damage to the last records of a log, which no later record shows to be synced,
//! cannot be told from a torn write. A node that was killed drops them without an error.
//!
//! Source: Bairavasundaram et al., "An Analysis of Data Corruption in the Storage Stack", FAST
//! 2008, §3.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use itertools::Itertools as _;
use rand::seq::SliceRandom;
use rand::{Rng, RngExt};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::copy::has_same_bytes;
use super::erase::files_below;
use super::ledger::ROOM;

/// How a file is corrupted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Decay {
    /// One bit is flipped.
    #[default]
    BitFlip,
    /// The file is truncated.
    Truncation,
}

/// A change made to a file at rest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// Path of the file.
    pub file: PathBuf,
    /// Offset of the first affected byte.
    pub offset: u64,
    /// Number of affected bytes: one for a flipped bit, or all that were cut off, including zeros
    /// after the content.
    pub bytes: u64,
}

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

impl From<Decay> for CorruptionMode {
    fn from(decay: Decay) -> CorruptionMode {
        match decay {
            Decay::BitFlip => CorruptionMode::BitFlip,
            Decay::Truncation => CorruptionMode::Truncation,
        }
    }
}

/// Durably corrupts a random file whose path below `data` matches. Old contents come from the directory `copy`.
/// *Requires* that no process has the file open. *Returns* `None` if no file could be changed.
pub fn corrupt(
    data: &Path,
    copy: &Path,
    matches: &dyn Fn(&Path) -> bool,
    mode: CorruptionMode,
    rng: &mut impl Rng,
) -> io::Result<Option<Damage>> {
    let mut files = files_with_content(data)?;
    files.shuffle(rng);
    for (path, content) in files {
        let name = path.strip_prefix(data).expect("the file was found below `data`");
        if !matches(name) {
            continue;
        }
        let mut file = File::options().read(true).write(true).open(&path)?;
        let (offset, old, length) =
            (rng.random_range(0..content), copy.join(name), file.metadata()?.len());
        let bytes = match mode {
            CorruptionMode::BitFlip => flip_bit(&file, offset, rng)?,
            CorruptionMode::Truncation => file.set_len(offset).map(|()| length - offset)?,
            CorruptionMode::OldCopy => {
                if !old.is_file() || old.metadata()?.len() == length && has_same_bytes(&path, &old)?
                {
                    continue;
                }
                file.set_len(0)?;
                io::copy(&mut File::open(old)?, &mut file)?
            }
        };
        // Otherwise a later power loss could undo the corruption.
        file.sync_all()?;
        return Ok(Some(Damage { file: path, offset, bytes }));
    }
    Ok(None)
}

fn flip_bit(file: &File, offset: u64, rng: &mut impl Rng) -> io::Result<u64> {
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset)?;
    file.write_all_at(&[byte[0] ^ 1 << rng.random_range(0..8)], offset)?;
    Ok(1)
}

/// These files of the bundled store are text without a checksum, and hold no client's data. A flipped bit
/// would be a valid edit, so they are never damaged.
const SPARED: [&str; 2] = ["identity.yaml", "SEAL"];

/// Returns the files below `data` ordered by name, each with the end of its content.
fn files_with_content(data: &Path) -> io::Result<Vec<(PathBuf, u64)>> {
    let mut files = Vec::new();
    let all = files_below(data)?;
    let links = all.iter().map(|(_, about)| about.ino()).counts();
    for (path, about) in all {
        // A hard link from outside, as `cp -l` makes, would carry the damage to the user's file.
        if about.nlink() > links[&about.ino()] as u64 {
            continue;
        }
        // The ledger of unsynced writes belongs to the harness.
        if about.is_file()
            && !SPARED.iter().any(|name| path.ends_with(name))
            && !path.starts_with(data.join(ROOM))
        {
            let content = content(&File::open(&path)?)?;
            files.push((path, content));
        }
    }
    files.retain(|(_, content)| *content > 0);
    files.sort_unstable();
    Ok(files)
}

/// Returns the offset after the last byte that is not zero.
fn content(file: &File) -> io::Result<u64> {
    let mut window = vec![0; 64 << 10];
    let mut end = file.metadata()?.len();
    while end > 0 {
        let begin = end.saturating_sub(window.len() as u64);
        let window = &mut window[..usize::try_from(end - begin).expect("a window is short")];
        file.read_exact_at(window, begin)?;
        if let Some(last) = window.iter().rposition(|&byte| byte != 0) {
            return Ok(begin + last as u64 + 1);
        }
        end = begin;
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use rand::SeedableRng;
    use rand::rngs::ChaCha8Rng;

    use super::*;

    /// Corrupts a file whose path begins with `prefix`.
    fn damage(
        data: &Path,
        prefix: &str,
        decay: Decay,
        rng: &mut impl Rng,
    ) -> io::Result<Option<Damage>> {
        corrupt(data, data, &|path| path.to_string_lossy().starts_with(prefix), decay.into(), rng)
    }

    /// Returns a directory with a log with preallocated space, a table, and an empty lock file.
    fn disk() -> tempfile::TempDir {
        let data = tempfile::tempdir().unwrap();
        let log = [vec![7; 100], vec![0; 200_000]].concat();
        fs::write(data.path().join("log"), log).unwrap();
        fs::write(data.path().join("table"), vec![9; 100_000]).unwrap();
        fs::write(data.path().join("LOCK"), "").unwrap();
        data
    }

    #[test]
    fn the_ledger_of_the_harness_is_never_corrupted() {
        let data = tempfile::tempdir().unwrap();
        std::fs::create_dir(data.path().join(ROOM)).unwrap();
        std::fs::write(data.path().join(ROOM).join("ledger"), "entries").unwrap();
        assert_eq!(files_with_content(data.path()).unwrap(), []);
    }

    #[test]
    fn bits_turn_where_it_says_and_in_content_alone() {
        let data = disk();
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let mut hit = Vec::new();
        for _ in 0..50 {
            let damage = damage(data.path(), "", Decay::BitFlip, &mut rng).unwrap();
            let damage = damage.expect("there is content");
            let mut bytes = fs::read(&damage.file).unwrap();
            let at = usize::try_from(damage.offset).unwrap();
            let sound = if damage.file.ends_with("log") { 7 } else { 9 };
            assert_eq!((bytes[at] ^ sound).count_ones(), 1, "{damage:?}");
            bytes[at] = sound;
            assert!(bytes.iter().all(|&byte| byte == sound || byte == 0));
            fs::write(&damage.file, bytes).unwrap();
            hit.push(damage.file.clone());
        }
        hit.sort_unstable();
        hit.dedup();
        assert_eq!(hit.len(), 2, "both files with content must be hit");
    }

    #[test]
    fn a_cut_takes_content_and_says_how_much() {
        let data = disk();
        let mut rng = ChaCha8Rng::seed_from_u64(3);
        for (names, content, length) in [("lo", 100, 200_100), ("table", 100_000, 100_000)] {
            let damage = damage(data.path(), names, Decay::Truncation, &mut rng).unwrap();
            let Damage { file, offset, bytes } = damage.expect("there is content");
            assert!(file.file_name().unwrap().to_str().unwrap().starts_with(names), "{file:?}");
            assert!(offset < content);
            assert_eq!((fs::metadata(&file).unwrap().len(), offset + bytes), (offset, length));
        }
    }

    #[test]
    fn files_in_directories_are_damaged_too() {
        let data = tempfile::tempdir().unwrap();
        let below = data.path().join("member/wal");
        fs::create_dir_all(&below).unwrap();
        fs::write(below.join("0.wal"), [1; 10]).unwrap();
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        let damage = damage(data.path(), "", Decay::BitFlip, &mut rng).unwrap();
        assert_eq!(damage.expect("there is content").file, below.join("0.wal"));
    }

    #[test]
    fn an_empty_disk_has_nothing_to_damage() {
        let data = tempfile::tempdir().unwrap();
        fs::write(data.path().join("zeros"), [0; 10]).unwrap();
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        assert_eq!(damage(data.path(), "", Decay::BitFlip, &mut rng).unwrap(), None);
        assert_eq!(damage(data.path(), "", Decay::Truncation, &mut rng).unwrap(), None);
    }
}
