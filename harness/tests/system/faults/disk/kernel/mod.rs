//! Compares the disk model with the kernel's file systems.
//!
//! A seeded script runs on a loop image, which is then copied while it is mounted, as a power loss would leave it. The
//! same script runs on a recorded disk. Some set of losses must turn that recording into the files of the copy.

mod image;
mod losses;
mod script;

use std::fs;
use std::path::Path;

use itertools::Itertools as _;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use sandbox::disk::DataDirectory;
use sandbox::disk::recording::{CrashPoint, Model, RecorderOptions, Recording};

use self::image::Image;
use self::losses::LossSearch;
use self::script::{Files, Script, Step};
use crate::require;

/// Sets the number of cut-offs on each file system, or their seeds, as in `53..54`.
const CUT_OFFS: &str = "SCHISM_TEST_CUT_OFFS";
/// Is covered by a tmpfs in the test's own mount namespace, so that nothing outlives the test.
const SCRATCH: &str = "/dev/shm";

fn create_image(file_system: &'static str) -> Image {
    require::root();
    require::fuse();
    require::namespaces();
    require::program(&format!("/sbin/mkfs.{file_system}"));
    let none = None::<&str>;
    unshare(CloneFlags::CLONE_NEWNS).unwrap();
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none).unwrap();
    mount(Some("tmpfs"), SCRATCH, Some("tmpfs"), MsFlags::empty(), none).unwrap();
    Image::create(Path::new(SCRATCH), file_system)
}

/// Whether `model` can leave `files` after `script`.
fn allows(model: Model, script: &Script, files: &Files) -> bool {
    let home = Path::new(SCRATCH).join("recorded");
    let mut data = DataDirectory::create(&home).unwrap();
    let options = RecorderOptions::new(home.join("recording"));
    data.record(options, Box::new(|| 0)).unwrap();
    let disk = data.mounted().unwrap();
    let script = script.clone();
    let path = data.path().to_owned();
    disk.spawner.run(move || script.run(&path, None).map(drop)).unwrap();
    let end = disk.current_crash_point().unwrap();
    drop(data);
    let recording = Recording::open(&home.join("recording")).unwrap();
    let point = CrashPoint::at(&recording, model, end).unwrap();
    let found = LossSearch { point: &point, wanted: files, scratch: home.join("state") }.find();
    fs::remove_dir_all(home).unwrap();
    found.is_some()
}

#[expect(clippy::print_stdout, reason = "the nightly run shows these counts")]
fn compare(file_system: &'static str, model: Model) {
    let image = create_image(file_system);
    let seeds = std::env::var(CUT_OFFS).unwrap_or("20".to_owned());
    let (first, end) = seeds.split_once("..").unwrap_or(("0", &seeds));
    let seeds = first.parse::<u64>().unwrap()..end.parse().unwrap();
    let count = seeds.end - seeds.start;
    let mut outside = Vec::new();
    for seed in seeds {
        let script = Script::draw(seed);
        let files = image.cut_off(&script);
        if !allows(model, &script, &files) {
            let runs =
                files.iter().map(|(name, it)| (name, it.iter().dedup_with_count().collect_vec()));
            outside.push(format!("seed {seed}: {script:?} left {:?}", runs.collect_vec()));
        }
    }
    println!("{file_system}: of {count} states, {} are outside the model", outside.len());
    assert!(outside.is_empty(), "{}", outside.join("\n"));
}

#[test]
#[ignore = "slow tier"]
fn the_default_model_builds_every_state_that_ext4_leaves() {
    compare("ext4", Model::default());
}

#[test]
#[ignore = "slow tier"]
fn the_posix_model_builds_every_state_that_xfs_leaves() {
    compare("xfs", Model { posix: true, ..Model::default() });
}

#[test]
#[ignore = "slow tier"]
fn ext4_leaves_zero_tails_and_torn_truncations() {
    let image = create_image("ext4");
    for steps in [[Step::Write(5000..5100), Step::Commit], [Step::Resize(4500), Step::WriteBack(1)]]
    {
        let script = Script { steps: steps.map(|it| ("a", it)).into() };
        // The kernel's own writeback or commit can come in between.
        let files =
            (0..20).map(|_| image.cut_off(&script)).find(|it| it["a"].ends_with(&[0])).unwrap();
        assert!(allows(Model::default(), &script, &files));
    }
}
