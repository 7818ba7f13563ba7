//! Compares the fault layer of a node's disk with the store's model of a disk: after the same
//! operations, a power loss must leave both with the same files.

use std::fs;

use proptest::prelude::*;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tempfile::TempDir;
use vfs::{Data, ModelDisk, Names};

use super::super::{DiskFaultCounts, DiskFaultSettings, Lost, Remains, lose_power};
use super::*;
use crate::disk::{DataDirectory, Point};

const SLOTS: usize = 3;

/// One step of a random script, on the names `0` to `2` in one directory, and on three handles that
/// stay open when names change.
#[derive(Clone, Debug)]
enum Step {
    Create {
        name: u8,
        slot: usize,
    },
    Open {
        name: u8,
        slot: usize,
    },
    Write {
        slot: usize,
        bytes: Vec<u8>,
        offset: u64,
    },
    Allocate {
        slot: usize,
        length: u64,
    },
    SetLen {
        slot: usize,
        length: u64,
    },
    Sync {
        slot: usize,
    },
    Rename {
        from: u8,
        to: u8,
    },
    Remove {
        name: u8,
    },
    SyncNames,
    /// The next operation fails.
    Fail(Box<Step>),
    /// The process is killed, and another one started.
    Restart,
    /// The machine loses its power and is started again.
    LosePower,
}

fn sound_step() -> impl Strategy<Value = Step> {
    let (name, slot) = (|| 0u8..3, || 0..SLOTS);
    let bytes = prop::collection::vec(0u8..4, 0..1200);
    prop_oneof![
        3 => (name(), slot()).prop_map(|(name, slot)| Step::Create { name, slot }),
        2 => (name(), slot()).prop_map(|(name, slot)| Step::Open { name, slot }),
        6 => (slot(), bytes, 0u64..1200)
            .prop_map(|(slot, bytes, offset)| Step::Write { slot, bytes, offset }),
        1 => (slot(), 1u64..2400).prop_map(|(slot, length)| Step::Allocate { slot, length }),
        1 => (slot(), 0u64..2400).prop_map(|(slot, length)| Step::SetLen { slot, length }),
        3 => slot().prop_map(|slot| Step::Sync { slot }),
        2 => (name(), name()).prop_map(|(from, to)| Step::Rename { from, to }),
        1 => name().prop_map(|name| Step::Remove { name }),
        2 => Just(Step::SyncNames),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    let failing = (0..SLOTS, prop::collection::vec(1u8..4, 0..1200), 0u64..1200, 0..3);
    let failing = failing.prop_map(|(slot, bytes, offset, which)| match which {
        0 => Step::Sync { slot },
        1 => Step::SyncNames,
        _ => Step::Write { slot, bytes, offset },
    });
    prop_oneof![
        20 => sound_step(),
        2 => failing.prop_map(|step| Step::Fail(Box::new(step))),
        1 => Just(Step::Restart),
        1 => Just(Step::LosePower),
    ]
}

/// A disk and the open handles of a process.
struct Process<V> {
    disk: V,
    directory: PathBuf,
    slots: [Option<Arc<dyn VfsFile>>; SLOTS],
}

impl<V: Vfs> Process<V> {
    fn new(disk: V, directory: &Path) -> Process<V> {
        Process { disk, directory: directory.to_owned(), slots: Default::default() }
    }

    /// Does a step. Returns its outcome in a form that is comparable between the two disks.
    fn take(&mut self, step: &Step) -> Result<(), ErrorKind> {
        let path = |name: &u8| self.directory.join(name.to_string());
        let on = |slot: &usize, act: &dyn Fn(&dyn VfsFile) -> io::Result<()>| {
            self.slots[*slot].as_ref().map_or(Ok(()), |file| act(&**file))
        };
        let done = match step {
            Step::Create { name, slot } => {
                self.disk.create(&path(name)).map(|file| self.slots[*slot] = Some(file))
            }
            Step::Open { name, slot } => {
                self.disk.open(&path(name)).map(|file| self.slots[*slot] = Some(file))
            }
            Step::Write { slot, bytes, offset } => on(slot, &|file| file.write_at(bytes, *offset)),
            Step::Allocate { slot, length } => on(slot, &|file| file.allocate(*length)),
            Step::SetLen { slot, length } => on(slot, &|file| file.set_len(*length)),
            Step::Sync { slot } => on(slot, &|file| file.sync()),
            Step::Rename { from, to } => self.disk.rename(&path(from), &path(to)),
            Step::Remove { name } => self.disk.remove(&path(name)),
            Step::SyncNames => self.disk.sync_directory(&self.directory),
            Step::Fail(_) | Step::Restart | Step::LosePower => unreachable!("no operation"),
        };
        done.map_err(|error| error.kind())
    }
}

/// The disk under test, and the model.
struct Pair {
    scratch: TempDir,
    real: Option<Process<FaultyDisk>>,
    model: Process<ModelDisk>,
    rng: ChaCha8Rng,
}

impl Pair {
    fn new() -> Pair {
        let scratch = tempfile::tempdir().unwrap();
        let model = ModelDisk::new();
        model.create_directory(Path::new("d")).unwrap();
        let model = Process::new(model, Path::new("d"));
        let rng = ChaCha8Rng::seed_from_u64(1);
        let mut pair = Pair { scratch, real: None, model, rng };
        pair.start();
        pair
    }

    fn data(&self) -> PathBuf {
        self.scratch.path().join("data")
    }

    fn orders(&self) -> PathBuf {
        self.scratch.path().join("orders")
    }

    fn start(&mut self) {
        let data = self.data();
        let disk = FaultyDisk::open(&data, &self.orders()).unwrap();
        self.real = Some(Process::new(disk, &data));
    }

    fn real(&mut self) -> &mut Process<FaultyDisk> {
        self.real.as_mut().expect("it was started")
    }

    /// Does the same step on both disks, which must succeed or fail alike.
    fn take(&mut self, step: &Step) {
        match step {
            Step::Fail(step) => {
                self.model.disk.fail_operation(self.model.disk.operations(), ErrorKind::Other);
                DiskFaultSettings {
                    failing_syncs: 1.0,
                    failing_writes: 1.0,
                    ..DiskFaultSettings::default()
                }
                .write_to(&self.orders())
                .unwrap();
                let answers = [self.real().take(step).is_err(), self.model.take(step).is_err()];
                assert_eq!(answers[0], answers[1], "failing {step:?}");
                DiskFaultSettings::default().write_to(&self.orders()).unwrap();
                if !answers[1] {
                    // The slot had no open file, so the ordered fault was not used up. This uses it
                    // up, or it would affect the next step.
                    let unused = self.model.disk.create(Path::new("nowhere/else"));
                    unused.unwrap_err();
                }
            }
            Step::Restart => {
                self.real = None;
                self.model.slots = Default::default();
                self.start();
            }
            Step::LosePower => {
                self.lose_power(Remains::Nothing);
                self.start();
            }
            step => {
                let answers = [self.real().take(step), self.model.take(step)];
                assert_eq!(answers[0], answers[1], "{step:?}");
            }
        }
    }

    /// Cuts the power of both disks, and compares the files that are left.
    fn lose_power(&mut self, remains: Remains) -> Lost {
        self.real = None;
        let lost = lose_power(&self.data(), remains, &mut self.rng).unwrap().total;
        let remains = match remains {
            Remains::Nothing => vfs::Remains { data: Data::Lost, names: Names::Lost },
            Remains::All => vfs::Remains { data: Data::Kept, names: Names::Kept },
            _ => unreachable!("the random remains of the disk and of the model differ"),
        };
        self.model = Process::new(self.model.disk.after_power_loss(remains), Path::new("d"));
        self.compare();
        lost
    }

    fn compare(&self) {
        let model = self.model.disk.files().into_iter();
        let model: Vec<_> =
            model.map(|(path, bytes)| (path.file_name().unwrap().to_owned(), bytes)).collect();
        assert_eq!(files(&self.data()), model);
    }
}

/// Returns the files in a directory with their contents, ordered by name.
fn files(directory: &Path) -> Vec<(std::ffi::OsString, Vec<u8>)> {
    let entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap());
    let files = entries.filter(|entry| entry.file_type().unwrap().is_file());
    let mut files: Vec<_> =
        files.map(|file| (file.file_name(), fs::read(file.path()).unwrap())).collect();
    files.sort_unstable();
    files
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn what_remains_is_what_the_model_says(
        steps in prop::collection::vec(step(), 1..60),
        all in any::<bool>(),
    ) {
        let mut pair = Pair::new();
        for step in &steps {
            pair.take(step);
        }
        pair.compare();
        pair.lose_power(if all { Remains::All } else { Remains::Nothing });
        // A second power loss has nothing left to discard.
        prop_assert_eq!(pair.lose_power(Remains::Nothing), Lost::default());
    }
}

fn disk(pair: &mut Pair) -> &FaultyDisk {
    &pair.real().disk
}

#[test]
fn a_ledger_whose_last_line_is_cut_short_tells_all_the_others() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    pair.take(&Step::Write { slot: 0, bytes: vec![1; 700], offset: 0 });
    pair.take(&Step::Sync { slot: 0 });
    pair.take(&Step::SyncNames);
    pair.take(&Step::Write { slot: 0, bytes: vec![2; 700], offset: 300 });
    pair.real = None;
    let ledger = pair.data().join(".unsynced/ledger");
    let mut text = fs::read(&ledger).unwrap();
    let line = text.split_inclusive(|&byte| byte == b'\n').next_back().unwrap().to_vec();
    text.extend(&line[..line.len() - 1]);
    fs::write(&ledger, text).unwrap();
    let lost = pair.lose_power(Remains::Nothing);
    assert_eq!(lost, Lost { bytes: 700, files: 1, names: 0 });
}

#[test]
fn a_change_of_names_that_was_noted_and_not_made_never_happens() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    pair.take(&Step::SyncNames);
    let file = fs::metadata(pair.data().join("0")).unwrap().ino();
    let change = NameChange::Remove { name: "0".to_owned(), file };
    let killed = Entry::Named { directory: String::new(), change };
    disk(&mut pair).shared.ledger.note(killed).unwrap();
    pair.take(&Step::Restart);
    pair.lose_power(Remains::All);
}

#[test]
fn what_is_written_while_a_sync_is_under_way_is_not_covered_by_it() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    pair.take(&Step::SyncNames);
    pair.take(&Step::Write { slot: 0, bytes: vec![1; 100], offset: 0 });
    let slow_syncs = std::time::Duration::from_millis(100);
    DiskFaultSettings { slow_syncs, ..DiskFaultSettings::default() }
        .write_to(&pair.orders())
        .unwrap();
    let file = pair.real().slots[0].clone().unwrap();
    let syncing = std::thread::spawn(move || file.sync().unwrap());
    while DiskFaultCounts::read(&pair.orders()).unwrap().slow_syncs == 0 {
        assert!(!syncing.is_finished(), "the slow sync must be counted while it runs");
        std::thread::yield_now();
    }
    pair.real().take(&Step::Write { slot: 0, bytes: vec![2; 100], offset: 50 }).unwrap();
    syncing.join().unwrap();
    pair.real = None;
    lose_power(&pair.data(), Remains::Nothing, &mut pair.rng).unwrap();
    assert_eq!(fs::read(pair.data().join("0")).unwrap(), [1; 100]);
}

#[test]
fn a_file_whose_name_was_lost_by_a_failed_sync_may_get_a_durable_one() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    pair.take(&Step::Write { slot: 0, bytes: vec![1; 100], offset: 0 });
    pair.take(&Step::Fail(Box::new(Step::SyncNames)));
    pair.take(&Step::SyncNames);
    pair.take(&Step::Rename { from: 0, to: 1 });
    pair.take(&Step::SyncNames);
    pair.lose_power(Remains::Nothing);
    assert_eq!(
        files(&pair.data()),
        [("1".into(), Vec::new())],
        "the file must be empty: its bytes were never synced"
    );
}

#[test]
fn a_file_left_with_two_names_becomes_two_files() {
    let mut doubled = 0;
    for seed in 0..40 {
        let mut pair = Pair::new();
        pair.take(&Step::Create { name: 0, slot: 0 });
        pair.take(&Step::SyncNames);
        pair.take(&Step::Rename { from: 0, to: 1 });
        pair.take(&Step::Rename { from: 1, to: 2 });
        pair.real = None;
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        lose_power(&pair.data(), Remains::Some, &mut rng).unwrap();
        let names = names_in(&pair.data()).unwrap();
        if names.len() == 2 {
            assert_ne!(names.first_key_value().unwrap().1, names.last_key_value().unwrap().1);
            doubled += 1;
        }
    }
    assert!(doubled > 0, "no power loss left a file with two names");
}

#[test]
fn a_ledger_stays_short_where_all_is_synced() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    for byte in 1..=100 {
        pair.take(&Step::Write { slot: 0, bytes: vec![byte; 100_000], offset: 0 });
        pair.take(&Step::Sync { slot: 0 });
    }
    let ledger = fs::metadata(pair.data().join(".unsynced/ledger")).unwrap().len();
    assert!(
        ledger < 6 << 20,
        "the ledger must stay short: {ledger} bytes after 100 overwrites of 100 kB"
    );
}

#[test]
fn a_ledger_that_cannot_be_made_anew_goes_on_as_it_is() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    pair.take(&Step::SyncNames);
    let next = pair.data().join(".unsynced/ledger.new");
    fs::create_dir(&next).unwrap();
    for byte in 1..=40 {
        pair.take(&Step::Write { slot: 0, bytes: vec![byte; 100_000], offset: 0 });
        pair.take(&Step::Sync { slot: 0 });
    }
    let ledger = fs::metadata(pair.data().join(".unsynced/ledger")).unwrap().len();
    assert!(
        ledger > 8 << 20,
        "the ledger must have grown beyond the length at which it is rewritten, not {ledger} bytes"
    );
    pair.take(&Step::Write { slot: 0, bytes: vec![0; 100_000], offset: 0 });
    fs::remove_dir(next).unwrap();
    pair.lose_power(Remains::Nothing);
}

#[test]
fn room_made_ahead_is_no_step_of_a_log_at_which_a_node_ends() {
    let mut pair = Pair::new();
    let path = pair.data().join("log-1");
    let orders = pair.orders();
    let log = disk(&mut pair).create(&path).unwrap();
    DiskFaultSettings { crash_at: Some(Point::LogWritten), ..DiskFaultSettings::default() }
        .write_to(&orders)
        .unwrap();
    // If this counted as a step, it would kill the test process.
    log.write_at(&[0; 2000], 0).unwrap();
    assert_eq!(DiskFaultCounts::read(&orders).unwrap(), DiskFaultCounts::default());
}

#[test]
fn a_disk_in_use_is_left_alone_and_one_without_a_ledger_refused() {
    let mut pair = Pair::new();
    pair.take(&Step::Create { name: 0, slot: 0 });
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut lose = |data: &Path| lose_power(data, Remains::Nothing, &mut rng).map(|it| it.total);
    assert_eq!(lose(&pair.data()).unwrap_err().kind(), ErrorKind::WouldBlock);
    let second = FaultyDisk::open(&pair.data(), &pair.orders()).unwrap_err();
    assert_eq!(second.kind(), ErrorKind::WouldBlock);
    pair.real = None;
    assert_eq!(lose(&pair.data()).unwrap().names, 1);
    let other = tempfile::tempdir().unwrap();
    assert_eq!(lose(other.path()).unwrap(), Lost::default());
    fs::write(other.path().join("file"), "written on the system's own disk").unwrap();
    assert_eq!(lose(other.path()).unwrap_err().kind(), ErrorKind::NotFound);
}

#[test]
fn a_write_is_torn_at_sectors() {
    let mut seen = std::collections::BTreeSet::new();
    for seed in 0..40 {
        let mut pair = Pair::new();
        pair.take(&Step::Create { name: 0, slot: 0 });
        pair.take(&Step::Write { slot: 0, bytes: vec![1; 2000], offset: 0 });
        pair.take(&Step::Sync { slot: 0 });
        pair.take(&Step::SyncNames);
        pair.take(&Step::Write { slot: 0, bytes: vec![2; 1600], offset: 200 });
        pair.real = None;
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let lost = lose_power(&pair.data(), Remains::Some, &mut rng).unwrap().total;
        let bytes = fs::read(pair.data().join("0")).unwrap();
        let sectors = [200..512, 512..1024, 1024..1536, 1536..1800];
        let mut expected = vec![1; 2000];
        let mut left = 0;
        for sector in sectors.into_iter().filter(|sector| bytes[sector.start] == 2) {
            left += sector.len() as u64;
            expected[sector].fill(2);
        }
        assert_eq!(bytes, expected);
        assert_eq!(lost.bytes, 1600 - left);
        seen.insert(left);
    }
    assert!(seen.contains(&0) && seen.contains(&1600) && seen.len() > 3, "{seen:?}");
}

#[test]
fn an_undone_truncation_can_leave_zeros() {
    let leaves_zeros = |seed| {
        let home = tempfile::tempdir().unwrap();
        let data = DataDirectory::create(home.path()).unwrap();
        let path = data.path().join("file");
        fs::write(&path, "older").unwrap();
        let disk = FaultyDisk::open(data.path(), &home.path().join("orders")).unwrap();
        disk.open(&path).unwrap().set_len(3).unwrap();
        drop(disk);
        data.lose_power(true, &mut ChaCha8Rng::seed_from_u64(seed)).unwrap();
        fs::read(path).unwrap() == b"old\0\0"
    };
    assert!((0..100).any(leaves_zeros));
}
