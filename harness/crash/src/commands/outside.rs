//! Looks for files that a workload has changed outside its data directory, where no crash reaches them.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Bounds each search.
const ENTRIES_MAX: usize = 2_000;

/// Lists `root` and what is below it, breadth first, without following links or entering `skipped`.
fn walk(root: &Path, skipped: Option<&Path>) -> Vec<PathBuf> {
    let (mut found, mut rest) = (Vec::new(), VecDeque::from([root.to_owned()]));
    while let Some(path) = rest.pop_front().filter(|_| found.len() < ENTRIES_MAX) {
        if !path.is_symlink() && skipped != Some(&path) && !path.ends_with("__pycache__") {
            for entry in path.read_dir().into_iter().flatten().take(ENTRIES_MAX) {
                rest.extend(entry.map(|it| it.path()));
            }
        }
        found.push(path);
    }
    found
}

/// Whether `file` belongs neither to the kernel, nor to Python's cache, nor to the worker with this `data`.
pub(super) fn may_hold_data(file: &Path, data: &Path) -> bool {
    !["/proc", "/sys"].iter().any(|it| file.starts_with(it))
        && !file.iter().any(|it| it == "__pycache__")
        && !["log", "output"].iter().any(|it| data.with_file_name(it) == file)
}

/// Returns a file below `root` that was written after `start`. `runs` holds schism's own files.
pub(super) fn changed_below(
    root: &Path,
    runs: Option<&Path>,
    start: SystemTime,
) -> Option<PathBuf> {
    let is_changed = |path: &PathBuf| {
        path.symlink_metadata()
            .is_ok_and(|it| it.is_file() && it.modified().is_ok_and(|time| time >= start))
    };
    walk(root, runs).into_iter().find(is_changed)
}

/// Returns such a file behind a symbolic link that leads out of `data`.
pub(super) fn changed_behind_link(
    data: &Path,
    runs: Option<&Path>,
    start: SystemTime,
) -> Option<PathBuf> {
    walk(data, None).iter().find_map(|path| {
        let target = path.is_symlink().then(|| path.canonicalize())?.ok();
        let target = target.filter(|it| !it.starts_with(data))?;
        changed_below(&target, runs, start)
    })
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn only_a_new_write_behind_a_link_out_of_the_data_is_reported() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        for name in ["data", "wal"] {
            fs::create_dir(root.join(name)).unwrap();
            fs::write(root.join(name).join("1"), "").unwrap();
        }
        let data = root.join("data");
        symlink("1", data.join("current")).unwrap();
        assert_eq!(changed_behind_link(&data, None, UNIX_EPOCH), None);

        symlink("../wal", data.join("wal")).unwrap();
        assert_eq!(changed_behind_link(&data, None, UNIX_EPOCH), Some(root.join("wal/1")));
        assert_eq!(changed_behind_link(&data, Some(&root.join("wal")), UNIX_EPOCH), None);
        let later = SystemTime::now() + Duration::from_hours(1);
        assert_eq!(changed_behind_link(&data, None, later), None);
    }
}
