//! The data directory of a node. Every change that the harness makes to a node's files goes through it.
//!
//! A target's commands can replace any part of the path by a link or a mount. So each change first
//! verifies that the directory is still the run's own, and is refused otherwise. Symbolic links below it are
//! removed or copied as links, and never followed.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use anyhow::{Context, Result, ensure};
use itertools::Itertools as _;
use rand::rngs::ChaCha8Rng;

use super::copy::{copy_entries, count_changed, mirror};
use super::corruption::corrupt;
use super::erase::files_below;
use super::recording::{CrashPoint, Model, Recorder, RecorderOptions, Recording};
use super::{Damage, DataSize, LossReport, Lost, MountedDisk, Remains, erase, power_loss};
use crate::disk::CorruptionMode;

/// A node's data directory. Changes of data require that the node is stopped, and a copy that it is paused.
pub struct DataDirectory {
    /// The node's directory, without symbolic links in its path.
    home: PathBuf,
    /// The device and inode of `home`.
    identity: (u64, u64),
    created: SystemTime,
    path: PathBuf,
    copy: PathBuf,
    mounted: Option<MountedDisk>,
}

/// The state that a power loss has left on a recorded disk.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct RestoredState {
    /// What was lost.
    pub description: String,
    /// How many states there were to choose from.
    pub count: usize,
    /// The limits of the simulation that bear on it.
    pub limits: Vec<String>,
}

impl DataDirectory {
    /// Its name in the node's directory.
    pub const NAME: &str = "data";

    /// Creates the directory below a node's `home`.
    pub fn create(home: &Path) -> io::Result<DataDirectory> {
        fs::create_dir_all(home.join(Self::NAME))?;
        let (home, created) = (home.canonicalize()?, SystemTime::now());
        let (path, copy) = (home.join(Self::NAME), home.join("data.copy"));
        Ok(DataDirectory { identity: identity(&home)?, home, created, path, copy, mounted: None })
    }

    /// Returns its path, without symbolic links.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Puts the directory on FUSE, with the faults that are configured in `orders`.
    pub fn mount(&mut self, orders: &Path, recorder: Option<Recorder>) -> io::Result<()> {
        self.mounted = Some(MountedDisk::mount(&self.path, orders, recorder)?);
        Ok(())
    }

    /// Puts the directory on FUSE, and records it. `position` returns the progress of the workload.
    pub fn record(
        &mut self,
        options: RecorderOptions,
        position: Box<dyn Fn() -> u64 + Send + Sync>,
    ) -> Result<()> {
        let recorder =
            Recorder::create(options, position).context("failed to create the recording")?;
        let mounted = self.mount(&self.home.join("disk-faults"), Some(recorder));
        mounted.context("a recording needs /dev/fuse; see `schism doctor`")
    }

    /// Returns its FUSE file system, if it has one.
    pub fn mounted(&self) -> Option<&MountedDisk> {
        self.mounted.as_ref()
    }

    /// Unmounts any file system, and leaves its files in the directory.
    pub fn unmount(&mut self) -> Result<()> {
        let result = self.mounted.as_mut().map_or(Ok(()), MountedDisk::unmount);
        result.with_context(|| format!("failed to unmount {}", self.path.display()))
    }

    /// Makes everything on a mounted disk durable. The node may be running.
    pub fn settle(&self) -> Result<()> {
        let result = self.mounted().map_or(Ok(()), MountedDisk::make_all_durable);
        result.with_context(|| format!("failed to make {} durable", self.path.display()))
    }

    /// Writes a file in the node's directory. A link of that name is replaced.
    pub fn write_in_node_directory(&self, name: &str, text: &str) -> Result<()> {
        let path = self.home.join(name);
        let write = || {
            self.verify_parents(&path)?;
            if path.symlink_metadata().is_ok_and(|it| it.is_symlink() || it.nlink() > 1) {
                fs::remove_file(&path)?;
            }
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            anyhow::Ok(fs::write(&path, text)?)
        };
        write().with_context(|| format!("failed to write {}", path.display()))
    }

    /// Deletes all data. The file `wiped` tells the node's start command that this is not a first start.
    pub fn erase(&self) -> Result<DataSize> {
        let erased = self.change("erase", || {
            self.refuse_hard_links()?;
            Ok(erase(&self.path)?)
        })?;
        self.write_in_node_directory("wiped", "")?;
        Ok(erased)
    }

    /// Durably copies the entries of `source` that `subdirectory` lacks.
    pub fn seed(&self, subdirectory: &Path, source: &Path) -> Result<()> {
        self.change("copy the image's files to", || {
            let target = self.path.join(subdirectory);
            refuse_link(&target)?;
            fs::create_dir_all(&target)?;
            copy_entries(source, &target)?;
            self.settle()
        })
    }

    /// Saves a copy for a rollback, and returns its size.
    pub fn save_copy(&self) -> Result<DataSize> {
        self.change("copy", || Ok(mirror(&self.path, &self.copy)?))
    }

    /// Durably replaces the data with its copy, and returns how many files had changed.
    pub fn roll_back(&self) -> Result<u64> {
        self.change("roll back", || {
            self.refuse_hard_links()?;
            let changed = count_changed(&self.path, &self.copy)?;
            mirror(&self.copy, &self.path)?;
            fs::remove_dir_all(&self.copy)?;
            self.settle()?;
            Ok(changed)
        })
    }

    /// Discards unsynced writes. Also returns the limits of the simulation that bear on the result.
    pub fn lose_power(
        &self,
        append_holes: bool,
        rng: &mut ChaCha8Rng,
    ) -> Result<(LossReport, Vec<&'static str>)> {
        let remains = if append_holes { Remains::Some } else { Remains::Ordered };
        self.change("discard unsynced writes in", || {
            if let Some(disk) = &self.mounted {
                let lost = disk.discard_unsynced(remains, rng)?;
                let limits = disk.limits(lost.total);
                return Ok((lost, limits));
            }
            // The ledger names files by their paths, and they are rewritten in place.
            files_below(&self.path)?.iter().try_for_each(|(path, _)| refuse_link(path))?;
            self.refuse_hard_links()?;
            Ok((power_loss::lose_power(&self.path, remains, rng)?, Vec::new()))
        })
    }

    /// Replaces the data of a recorded disk with one of the distinct states that a power loss can leave now, selected by
    /// `number` modulo their count.
    pub fn restore_crash_state(&self, model: Model, number: usize) -> Result<RestoredState> {
        self.change("discard unsynced writes in", || {
            let disk = self.mounted().context("it is not on FUSE")?;
            let end = disk.current_crash_point()?;
            let recording = Recording::open(&disk.recorder()?.options.directory)?;
            let (point, classes) = (CrashPoint::at(&recording, model, end)?, recording.classes());
            let (mut digests, mut sets) = (Vec::new(), Vec::new());
            for losses in point.systematic(0..1, &classes) {
                let digest = point.apply(&losses)?.snapshot.digest();
                if !digests.contains(&digest) {
                    digests.push(digest);
                    sets.push(losses);
                }
            }
            let losses = &sets[sets.len() - 1 - number % sets.len()];
            erase(&self.path)?;
            point.apply(losses)?.snapshot.write_to(&self.path)?;
            self.settle()?;
            let description = match &losses[..] {
                [] => "nothing was lost".to_owned(),
                [loss] => loss.describe(&recording),
                all => format!("all {} unsynced changes were lost", all.len()),
            };
            let limits = disk
                .limits(Lost { files: losses.len() as u64, ..Lost::default() })
                .into_iter()
                .map(str::to_owned)
                .collect();
            Ok(RestoredState { description, count: sets.len(), limits })
        })
    }

    /// Unmounts any file system, and replaces the data with the directory `source`, which it moves.
    pub fn replace_with(&mut self, source: &Path) -> Result<()> {
        self.unmount()?;
        self.mounted = None;
        self.change("replace", || {
            if self.path.exists() {
                fs::remove_dir_all(&self.path)?;
            }
            Ok(fs::rename(source, &self.path)?)
        })
    }

    /// Saves a copy that [`DataDirectory::corrupt`] leaves alone.
    pub fn save_backup(&self) -> Result<()> {
        self.change("copy", || Ok(mirror(&self.path, &self.backup()?).map(drop)?))
    }

    /// Durably replaces the data with that backup, once. Returns whether there was one.
    pub fn restore_backup(&self) -> Result<bool> {
        if !self.backup()?.exists() {
            return Ok(false);
        }
        self.change("restore", || Ok(fs::rename(self.backup()?, &self.copy)?))?;
        self.roll_back().map(|_| true)
    }

    fn backup(&self) -> Result<PathBuf> {
        let path = self.path.with_extension("backup");
        refuse_link(&path)?;
        ensure!(
            !mount_points()?.iter().any(|it| it.starts_with(&path)),
            refusal(&path, "holds a mount point")
        );
        Ok(path)
    }

    /// Corrupts a file that matches the pattern `files`, drops any copy, and describes the change.
    pub fn corrupt(
        &self,
        files: &str,
        mode: CorruptionMode,
        rng: &mut ChaCha8Rng,
    ) -> Result<Option<String>> {
        self.change("corrupt a file in", || {
            let pattern = super::glob(files)?;
            let matches = |path: &Path| pattern.is_match(&path.to_string_lossy());
            let change = corrupt(&self.path, &self.copy, &matches, mode, rng)?;
            if self.copy.exists() {
                fs::remove_dir_all(&self.copy)?;
            }
            Ok(change.map(|Damage { file, offset, bytes }| {
                let file = file.strip_prefix(&self.path).unwrap_or(&file).display();
                match mode {
                    CorruptionMode::BitFlip => format!("{file}: a bit at byte {offset}"),
                    CorruptionMode::Truncation => {
                        format!("{file}: truncated by {bytes} bytes to {offset}")
                    }
                    CorruptionMode::OldCopy => format!("{file}: an old copy of {bytes} bytes"),
                }
            }))
        })
    }

    /// Exchanges the data of two nodes.
    pub fn swap(&self, other: &DataDirectory) -> Result<()> {
        self.change("move", || {
            other.verify()?;
            let aside = self.path.with_extension("aside");
            fs::rename(&self.path, &aside)?;
            fs::rename(&other.path, &self.path)?;
            Ok(fs::rename(&aside, &other.path)?)
        })
    }

    fn change<T>(&self, verb: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
        let result = self.verify().and_then(|()| work());
        result.with_context(|| format!("failed to {verb} {}", self.path.display()))
    }

    /// Fails if a symbolic link or a mount could carry a change out of the run.
    fn verify(&self) -> Result<()> {
        self.verify_parents(&self.path)?;
        refuse_link(&self.path)?;
        refuse_link(&self.copy)?;
        let mut mounts = mount_points()?;
        if let Some(own) = mounts.iter().position(|it| self.mounted.is_some() && *it == self.path) {
            mounts.remove(own);
        }
        for mount in mounts {
            let is_inside = mount.starts_with(&self.path) || mount.starts_with(&self.copy);
            ensure!(!is_inside, refusal(&mount, "is a mount point"));
        }
        Ok(())
    }

    fn verify_parents(&self, path: &Path) -> Result<()> {
        path.ancestors().skip(1).try_for_each(refuse_link)?;
        ensure!(identity(&self.home)? == self.identity, refusal(&self.home, "was replaced"));
        Ok(())
    }

    /// Fails if a file that was written during the run also has a name elsewhere, under which it would survive.
    fn refuse_hard_links(&self) -> Result<()> {
        let files = files_below(&self.path)?;
        let names = files.iter().map(|(_, it)| it.ino()).counts();
        for (path, metadata) in files {
            let is_shared = metadata.nlink() > names[&metadata.ino()] as u64;
            ensure!(
                !is_shared || metadata.modified()? < self.created,
                refusal(&path, "has a hard link outside the data directory")
            );
        }
        Ok(())
    }
}

fn refuse_link(path: &Path) -> Result<()> {
    ensure!(!path.is_symlink(), refusal(path, "is a symbolic link"));
    Ok(())
}

fn refusal(path: &Path, fact: &str) -> String {
    format!(
        "{} may not belong to the run, and was left unchanged: it {fact}. Keep the data in \
         {{{{data}}}} itself; `--runs` puts the run on another disk",
        path.display()
    )
}

fn identity(path: &Path) -> io::Result<(u64, u64)> {
    path.metadata().map(|it| (it.dev(), it.ino()))
}

/// Lists all mount points. Device numbers would not reveal a bind mount.
///
/// The parser of `procfs` leaves spaces escaped, and fails if any path is not UTF-8.
fn mount_points() -> io::Result<Vec<PathBuf>> {
    let table = fs::read("/proc/self/mounts")?;
    let unescape = |path: &str| {
        let escapes = [(r"\040", " "), (r"\011", "\t"), (r"\012", "\n"), (r"\134", r"\")];
        escapes.iter().fold(path.to_owned(), |path, (code, text)| path.replace(code, text)).into()
    };
    let table = String::from_utf8_lossy(&table);
    Ok(table.lines().filter_map(|line| line.split(' ').nth(1)).map(unescape).collect())
}
