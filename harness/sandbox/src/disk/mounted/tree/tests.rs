//! Tests what a power loss leaves of a tree of files.

mod crash_states;
mod enumeration;

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tempfile::TempDir;
use vfs::VfsFile;

use super::super::super::{DiskFaultCounts, DiskFaultSettings, Lost, Remains};
use super::*;

const OWNER: (u32, u32) = (0, 0);

/// Returns a disk with the file `old`, which holds `first`.
fn disk() -> (TempDir, Tree) {
    let scratch = tempfile::tempdir().unwrap();
    let data = scratch.path().join("data");
    fs::create_dir_all(data.join("below")).unwrap();
    fs::write(data.join("below/old"), "first").unwrap();
    let (contents, orders) = (scratch.path().join("contents"), scratch.path().join("orders"));
    let tree = Tree::adopt(&data, contents, &orders).unwrap();
    assert_eq!(fs::read_dir(data).unwrap().count(), 0, "the files are taken over");
    (scratch, tree)
}

fn find(tree: &Tree, path: &str) -> Option<Id> {
    let mut names = path.split('/');
    names.try_fold(ROOT, |at, name| Some(tree.look_up(at, name.as_ref()).ok()?.ino.0))
}

fn content(tree: &Tree, path: &str) -> Option<String> {
    Some(fs::read_to_string(tree.content(find(tree, path)?)).unwrap())
}

fn create(tree: &Tree, directory: Id, name: &str) -> Arc<Open> {
    let kind = (FileType::RegularFile, 0o600);
    let made = tree.make((directory, name.as_ref()), kind, OWNER, OsStr::new("")).unwrap();
    tree.open(made.ino.0).unwrap()
}

fn lose_power(tree: &Tree) -> Lost {
    tree.lose_power(Remains::Nothing, &mut ChaCha8Rng::seed_from_u64(1)).unwrap().total
}

#[test]
fn a_power_loss_takes_what_was_not_synced_and_nothing_else() {
    let (_scratch, tree) = disk();
    let below = find(&tree, "below").unwrap();
    let new = create(&tree, below, "new");
    tree.write(&new, 0, b"synced").unwrap();
    tree.sync(&new, false).unwrap();
    tree.write(&new, 6, b" and not").unwrap();
    tree.rename((below, "old".as_ref()), (ROOT, "moved".as_ref()), RenameFlags::empty()).unwrap();
    tree.write(&create(&tree, ROOT, "gone"), 0, b"x").unwrap();
    assert_eq!(content(&tree, "below/new").as_deref(), Some("synced and not"));
    let lost = tree.lose_power(Remains::Nothing, &mut ChaCha8Rng::seed_from_u64(1)).unwrap();
    assert_eq!(lost.total, Lost { bytes: 8, files: 1, names: 2 });
    assert_eq!(
        lost.files,
        ["below/old came back", "moved vanished", "gone vanished", "below/new lost 8 bytes"]
    );
    assert_eq!(content(&tree, "below/new").as_deref(), Some("synced"));
    assert_eq!(content(&tree, "below/old").as_deref(), Some("first"));
    assert_eq!([find(&tree, "moved"), find(&tree, "gone")], [None; 2]);
    assert_eq!(lose_power(&tree), Lost::default());
}

#[test]
fn a_removed_file_is_readable_while_it_is_open_and_comes_back_unless_that_was_synced() {
    let (_scratch, tree) = disk();
    let below = find(&tree, "below").unwrap();
    let old = tree.open(find(&tree, "below/old").unwrap()).unwrap();
    tree.remove(below, "old".as_ref()).unwrap();
    lose_power(&tree);
    assert_eq!(content(&tree, "below/old").as_deref(), Some("first"));
    tree.remove(below, "old".as_ref()).unwrap();
    tree.sync_directory(below).unwrap();
    let mut seen = [0; 5];
    old.read_at(&mut seen, 0).unwrap();
    assert_eq!(&seen, b"first");
    drop(old);
    lose_power(&tree);
    assert_eq!(find(&tree, "below/old"), None);
    assert_eq!(fs::read_dir(&tree.contents).unwrap().count(), 0, "its content must be gone");
}

#[test]
fn directories_are_removed_and_replaced_only_if_they_are_empty() {
    let (_scratch, tree) = disk();
    let kind = (FileType::Directory, 0o700);
    tree.make((ROOT, "empty".as_ref()), kind, OWNER, OsStr::new("")).unwrap();
    let full = |done: io::Result<()>| {
        assert_eq!(done.unwrap_err().raw_os_error(), Some(Errno::ENOTEMPTY as i32));
    };
    full(tree.remove(ROOT, "below".as_ref()));
    full(tree.rename((ROOT, "empty".as_ref()), (ROOT, "below".as_ref()), RenameFlags::empty()));
    tree.rename((ROOT, "below".as_ref()), (ROOT, "empty".as_ref()), RenameFlags::empty()).unwrap();
    assert_eq!(content(&tree, "empty/old").as_deref(), Some("first"));
}

#[test]
fn ordered_failures_reach_the_server_and_are_counted() {
    let (scratch, tree) = disk();
    let file = create(&tree, ROOT, "log");
    let orders = scratch.path().join("orders");
    DiskFaultSettings { failing_syncs: 1.0, ..DiskFaultSettings::default() }
        .write_to(&orders)
        .unwrap();
    tree.write(&file, 0, b"lost").unwrap();
    assert_eq!(tree.sync(&file, false).unwrap_err().raw_os_error(), Some(Errno::EIO as i32));
    DiskFaultSettings { full: 1.0, ..DiskFaultSettings::default() }.write_to(&orders).unwrap();
    assert_eq!(tree.write(&file, 4, b"x").unwrap_err().kind(), io::ErrorKind::StorageFull);
    DiskFaultSettings::default().write_to(&orders).unwrap();
    tree.sync(&file, false).unwrap();
    let hits = DiskFaultCounts { failed_syncs: 1, full: 1, ..DiskFaultCounts::default() };
    assert_eq!(DiskFaultCounts::read(&orders).unwrap(), hits);
    lose_power(&tree);
    assert_eq!(content(&tree, "log").as_deref(), Some(""), "the failed sync has lost it");
}

#[test]
fn all_files_come_back_to_their_directory() {
    let (scratch, tree) = disk();
    tree.write(&create(&tree, ROOT, "log"), 0, b"text").unwrap();
    let link = (FileType::Symlink, 0o777);
    tree.make((ROOT, "link".as_ref()), link, OWNER, "log".as_ref()).unwrap();
    let data = scratch.path().join("data");
    tree.give_back(&data).unwrap();
    assert_eq!(fs::read_to_string(data.join("below/old")).unwrap(), "first");
    assert_eq!(fs::read_to_string(data.join("link")).unwrap(), "text");
    assert!(!tree.contents.exists());
}
