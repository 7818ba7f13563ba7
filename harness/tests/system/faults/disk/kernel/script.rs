//! Seeded sequences of file operations, mixed with the writeback and journal commits that the kernel may do at any time.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, IoSlice};
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::time::SystemTime;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rustix::fs::{Advice, FallocateFlags, fadvise, fallocate, syncfs};
use rustix::io::{ReadWriteFlags, pwritev2};

const PAGE: u64 = 4096;
const NAMES: [&str; 3] = ["a", "b", "sub/c"];
/// The names and lengths of the files that are durable at the start.
const INITIAL: [(&str, u64); 2] = [("a", 5000), ("b", 2 * PAGE)];

pub(super) type Files = BTreeMap<&'static str, Vec<u8>>;

pub(super) fn read_files(directory: &Path) -> Files {
    let present = NAMES.into_iter().filter(|it| directory.join(it).exists());
    present.map(|it| (it, fs::read(directory.join(it)).unwrap())).collect()
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    Create,
    Remove,
    Rename(&'static str),
    Write(Range<u64>),
    SynchronousWrite(Range<u64>),
    Resize(u64),
    Allocate(u64),
    Fsync,
    Fdatasync,
    FsyncDirectory,
    /// Writes this page back, and waits for it.
    WriteBack(u64),
    /// Starts the writeback of the file, and commits the journal without waiting for that.
    CommitDuringWriteback,
    Commit,
}

#[derive(Clone, Debug)]
pub(super) struct Script {
    /// Each with the name of its file. A write fills its range with its index plus 2.
    pub(super) steps: Vec<(&'static str, Step)>,
}

impl Script {
    pub(super) fn draw(seed: u64) -> Script {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut lengths = BTreeMap::from(INITIAL);
        let mut steps = Vec::new();
        for _ in 0..rng.random_range(3..=14) {
            let name = NAMES[[0, 0, 0, 0, 1, 2][rng.random_range(0..6)]];
            let old = lengths.remove(name);
            let step = old.map_or(Step::Create, |it| Step::draw(name, it, &mut rng));
            let length = old.unwrap_or(0);
            lengths.extend(match &step {
                Step::Remove => None,
                Step::Rename(new) => Some((*new, length)),
                Step::Write(it) | Step::SynchronousWrite(it) => Some((name, length.max(it.end))),
                Step::Resize(new) | Step::Allocate(new) => Some((name, *new)),
                _ => Some((name, length)),
            });
            steps.push((name, step));
        }
        Script { steps }
    }

    /// Runs in the empty `directory`. The kernel's steps need an `unrelated` file, whose fsync commits the journal.
    /// Returns the open files, because closing one can start its writeback.
    pub(super) fn run(&self, directory: &Path, unrelated: Option<&File>) -> io::Result<Vec<File>> {
        fs::create_dir(directory.join("sub"))?;
        for (name, length) in INITIAL {
            fs::write(directory.join(name), vec![1; length as usize])?;
        }
        syncfs(File::open(directory)?)?;
        let mut open_files = Vec::new();
        for ((name, step), byte) in self.steps.iter().zip(2_u8..) {
            let path = directory.join(name);
            let file =
                File::options().write(true).create_new(matches!(step, Step::Create)).open(&path)?;
            let data = |range: &Range<u64>| vec![byte; (range.end - range.start) as usize];
            match (step, unrelated) {
                (Step::Remove, _) => fs::remove_file(path)?,
                (Step::Rename(new), _) => fs::rename(path, directory.join(new))?,
                (Step::Write(range), _) => file.write_all_at(&data(range), range.start)?,
                (Step::SynchronousWrite(range), _) => {
                    pwritev2(
                        &file,
                        &[IoSlice::new(&data(range))],
                        range.start,
                        ReadWriteFlags::DSYNC,
                    )?;
                }
                (Step::Resize(length), _) => file.set_len(*length)?,
                (Step::Allocate(length), _) => {
                    fallocate(&file, FallocateFlags::empty(), 0, *length)?;
                }
                (Step::Fsync, _) => file.sync_all()?,
                (Step::Fdatasync, _) => file.sync_data()?,
                (Step::FsyncDirectory, _) => File::open(path.parent().unwrap())?.sync_all()?,
                (Step::Create, _) | (_, None) => {}
                (Step::WriteBack(page), Some(_)) => open_files.push(write_back(&path, *page)?),
                (Step::CommitDuringWriteback | Step::Commit, Some(unrelated)) => {
                    unrelated.set_modified(SystemTime::now())?;
                    if matches!(step, Step::CommitDuringWriteback) {
                        fadvise(&file, 0, None::<NonZeroU64>, Advice::DontNeed)?;
                    }
                    unrelated.sync_all()?;
                }
            }
            open_files.push(file);
        }
        Ok(open_files)
    }
}

/// Writes a page back by a direct read of it.
fn write_back(path: &Path, page: u64) -> io::Result<File> {
    let file = File::options().read(true).custom_flags(nix::libc::O_DIRECT).open(path)?;
    let mut buffer = [0_u8; 2 * PAGE as usize];
    let start = buffer.as_ptr().align_offset(PAGE as usize);
    file.read_at(&mut buffer[start..][..PAGE as usize], page * PAGE).map(|_| file)
}

impl Step {
    fn draw(name: &str, length: u64, rng: &mut ChaCha8Rng) -> Step {
        let size = [8, 100, 700, PAGE, 6000][rng.random_range(0..5)];
        let within = rng.random_range(0..=length);
        let start = [length, length, length, within, within, length + size][rng.random_range(0..6)];
        let others: Vec<_> = NAMES.into_iter().filter(|it| *it != name).collect();
        match rng.random_range(0..32) {
            0 => Step::Remove,
            1 | 2 => Step::Rename(others[rng.random_range(0..others.len())]),
            3 => Step::SynchronousWrite(start..start + size),
            4..=6 => Step::Resize([0, within, within, length + size][rng.random_range(0..4)]),
            7 => Step::Allocate(length + size),
            8 => Step::Fsync,
            9 => Step::Fdatasync,
            10 => Step::FsyncDirectory,
            11..=14 => Step::WriteBack(within / PAGE),
            15 => Step::CommitDuringWriteback,
            16..=19 => Step::Commit,
            _ => Step::Write(start..start + size),
        }
    }
}
