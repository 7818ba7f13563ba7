//! Finds out whether an external server keeps its data in its data directory.
//!
//! Data elsewhere survives every disk fault, so a server without fsync would look durable. But correct servers write
//! logs and scratch files elsewhere too. What sets data apart is that the server reads it back: the file changed while
//! the server was serving, and its next start reads it before it writes to it. inotify(7) reports which came first.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{self, File, Metadata};
use std::io::Read;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::SystemTime;

use nix::unistd::Pid;
use regex_lite::Regex;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use serde::{Deserialize, Serialize};

use crate::disk::DataDirectory;
use crate::image::Overlay;
use crate::isolation::private_tmp;
use crate::process::proc_stat::directory_of;

/// Bounds on the search of the data directory and of any other directory, because it delays the fault.
const DATA_ENTRIES_MAX: usize = 64;
const ENTRIES_MAX: usize = 1000;
/// The files of the harness in a node's directory.
const HARNESS_FILES: &[&str] = &[
    DataDirectory::NAME,
    "data.backup",
    "data.contents",
    "data.copy",
    "disk-faults",
    "clock",
    "exit",
    crate::antithesis::PARENT,
    crate::home::LOG_FILE,
];

macro_rules! patterns {
    ($($name:ident = $pattern:literal;)*) => {$(
        static $name: LazyLock<Regex> = LazyLock::new(|| Regex::new($pattern).expect("the pattern is valid"));
    )*};
}
patterns! {
    AUXILIARY_NAME = r"(?i)(^|\.)(pid|pidfile|lock|conf|cnf|cfg|pyc|so)$|^sdk\.[\d.]*jsonl$";
    LOG_NAME = r"(?i)(^|[._-])(log|logfile|out|err)(\.\d+|\.txt)?$";
    MESSAGES_NAME = r"(?i)^(server|access|error|debug|stdout|stderr)\b";
    MESSAGE = r"(?i)^[^{\n]*(\d:\d\d:\d\d|\b(info|debug|warning|start(ed|ing)|listening)\b)";
}

/// Where a server keeps its data.
#[derive(Debug, Serialize, Deserialize)]
pub struct DataLocation {
    /// Whether the data directory has ever held more than logs, PID, lock and configuration files.
    pub is_disk_used: bool,
    /// The largest file elsewhere that changed while the server was serving, unless it is named like a log.
    pub written_elsewhere: Option<String>,
    /// A file elsewhere that the server changed, if no data in its data directory ever changed while it was serving.
    pub written_instead: Option<String>,
    /// A file elsewhere that the server has read back after a restart.
    pub recovered_from: Option<String>,
}

/// The files that a server writes.
#[derive(Default)]
pub struct Footprint {
    home: PathBuf,
    overlay: Option<Overlay>,
    ignored: BTreeSet<PathBuf>,
    /// When the server last became ready. Older files are part of its installation.
    ready: Option<SystemTime>,
    is_disk_used: bool,
    has_data_changed: bool,
    /// The files and directories to search at the next start.
    places: BTreeSet<PathBuf>,
    /// An inotify instance, and the file of each of its watches.
    watches: Option<(OwnedFd, BTreeMap<i32, PathBuf>)>,
    written_elsewhere: Option<PathBuf>,
    /// The largest changed file elsewhere that is certainly the server's, even if it is named like a log.
    own_elsewhere: Option<PathBuf>,
    recovered_from: Option<PathBuf>,
}

impl Footprint {
    /// *Requires* that `home` is canonical.
    pub fn new(home: PathBuf, overlay: Option<Overlay>) -> Footprint {
        let ignored = HARNESS_FILES.iter().map(|it| home.join(it)).collect();
        Footprint { home, overlay, ignored, ..Footprint::default() }
    }

    /// Declares a file in the node's directory to be configuration.
    pub fn ignore(&mut self, file: &str) {
        self.ignored.insert(self.home.join(file));
    }

    /// Notes that the server has finished its start.
    pub fn mark_ready(&mut self) {
        self.ready = Some(SystemTime::now());
    }

    /// Collects the places to which `processes` may write.
    pub fn survey(&mut self, data: &DataDirectory, processes: &[Pid]) {
        let (links, is_disk_active) = self.inspect_disk(data, false);
        self.places.insert(self.home.clone());
        if let Some(overlay) = &self.overlay {
            self.places.insert(overlay.changes.clone());
            self.places.extend(overlay.shared.clone());
            return;
        }
        let processes = processes.iter().filter_map(|it| directory_of(*it).ok());
        let mut paths: BTreeSet<_> = processes.flat_map(|it| paths_of(&it)).collect();
        paths.retain(|it| !it.starts_with(&self.home));
        let working_directory = std::env::current_dir().unwrap_or_default();
        for path in paths.iter().chain(&links).filter_map(|it| it.canonicalize().ok()) {
            // inotify does not say who reads a file, so directories that other programs use are left out. The
            // working directory is searched only if the data directory shows no sign of use.
            let is_shared = self.home.starts_with(&path)
                || working_directory.starts_with(&path)
                || ["/tmp", "/var/tmp"].iter().any(|it| path == Path::new(it));
            let is_virtual = ["/proc", "/sys", "/dev"].iter().any(|it| path.starts_with(it));
            let is_suspect = path == working_directory && !is_disk_active;
            if is_suspect || !(is_shared || is_virtual || path.starts_with(&self.home)) {
                self.places.insert(path);
            }
        }
    }

    /// Returns the symbolic links in the data directory, and whether data there has changed since the start.
    fn inspect_disk(&mut self, data: &DataDirectory, has_restarted: bool) -> (Vec<PathBuf>, bool) {
        let entries = walk(data.path(), DATA_ENTRIES_MAX, |_| true);
        // A log that gets an fsync is a write-ahead log, whatever it looks like.
        let operations = data.mounted().map_or_default(|it| it.observer.shapes());
        let mut synced = operations.lines().filter_map(|it| it.strip_prefix("fsync "));
        let mut is_active =
            entries.len() == DATA_ENTRIES_MAX || synced.any(|it| is_named(it.as_ref(), &LOG_NAME));
        self.is_disk_used |= is_active;
        self.has_data_changed |= is_active;
        for (path, metadata) in &entries {
            if !is_active && metadata.is_file() && may_be_data(path) {
                // A log of text is weak evidence, and none if it grows only when the server starts.
                let (is_log, has_changed) =
                    (head_of_text_log(path).is_some(), self.has_changed(metadata));
                self.is_disk_used |=
                    !is_log || metadata.len() == 0 || has_changed && !has_restarted;
                self.has_data_changed |= has_changed && !has_restarted;
                is_active = has_changed && !is_log;
            }
        }
        (entries.into_iter().filter(|(_, it)| it.is_symlink()).map(|it| it.0).collect(), is_active)
    }

    fn has_changed(&self, file: &Metadata) -> bool {
        self.ready.is_some_and(|ready| file.modified().is_ok_and(|it| it > ready))
    }

    /// Watches the changed files in the surveyed places. *Requires* that the server is about to start.
    pub fn watch_start(&mut self) {
        let places = std::mem::take(&mut self.places);
        let is_searched =
            |path: &Path| !self.ignored.contains(path) && !self.home.starts_with(path);
        let entries = places.iter().flat_map(|it| walk(it, ENTRIES_MAX, is_searched));
        let changed: BTreeSet<_> = entries
            .filter(|(path, it)| {
                it.is_file()
                    && it.len() > 0
                    && self.has_changed(it)
                    && !is_named(path, &AUXILIARY_NAME)
            })
            .map(|(path, metadata)| (metadata.len(), path))
            .collect();
        if changed.is_empty() {
            return;
        }
        let files = changed.into_iter().map(|(_, path)| path).collect::<Vec<_>>();
        self.written_elsewhere = files.iter().rfind(|it| !is_named(it, &LOG_NAME)).cloned();
        let working_directory = std::env::current_dir().unwrap_or_default();
        let is_own = |file: &&PathBuf| {
            places.iter().any(|it| *it != working_directory && file.starts_with(it))
        };
        self.own_elsewhere = files.iter().rfind(is_own).cloned();
        self.read_events();
        // Without inotify, the report still lists `written_elsewhere` as not checked.
        let Ok(queue) = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK) else { return };
        let first_use = WatchFlags::ACCESS | WatchFlags::MODIFY | WatchFlags::ONESHOT;
        let watches = files.into_iter().filter_map(|path| {
            let merged = self
                .overlay
                .as_ref()
                .zip(self.in_image(&path))
                .map(|(it, path)| it.root.join(path));
            Some((
                inotify::add_watch(&queue, merged.as_ref().unwrap_or(&path), first_use).ok()?,
                path,
            ))
        });
        let watches = watches.collect();
        self.watches = Some((queue, watches));
    }

    fn read_events(&mut self) {
        let Some((queue, files)) = &self.watches else { return };
        let mut buffer = [MaybeUninit::uninit(); 1024];
        let mut events = inotify::Reader::new(queue, &mut buffer);
        while let Ok(event) = events.next() {
            let read =
                files.get(&event.wd()).filter(|_| event.events().contains(ReadFlags::ACCESS));
            if self.recovered_from.is_none() {
                self.recovered_from = read.filter(|it| may_be_data(it)).cloned();
            }
        }
    }

    /// Returns the path of a file in the overlay, relative to the image's root.
    fn in_image<'p>(&self, path: &'p Path) -> Option<&'p Path> {
        path.strip_prefix(&self.overlay.as_ref()?.changes).ok()
    }

    /// Returns where the server has kept its data so far.
    pub fn locate(&mut self, data: &DataDirectory) -> DataLocation {
        if !self.is_disk_used {
            self.inspect_disk(data, true);
        }
        self.read_events();
        let show = |path: &Path| {
            Path::new("/").join(self.in_image(path).unwrap_or(path)).display().to_string()
        };
        DataLocation {
            is_disk_used: self.is_disk_used,
            written_elsewhere: self.written_elsewhere.as_deref().map(show),
            written_instead: self
                .own_elsewhere
                .as_deref()
                .filter(|_| !self.has_data_changed)
                .map(show),
            recovered_from: self.recovered_from.as_deref().map(show),
        }
    }
}

/// Returns the working directory of a process, the paths in its arguments and its own variables, and the files that
/// it has open for writing.
fn paths_of(process: &Path) -> Vec<PathBuf> {
    let Ok(directory) = process.join("cwd").read_link() else { return Vec::new() };
    let arguments = fs::read_to_string(process.join("cmdline")).unwrap_or_default();
    let environment = fs::read_to_string(process.join("environ")).unwrap_or_default();
    let variables = environment.split('\0').filter_map(|it| it.split_once('='));
    let own = variables.filter(|(name, _)| std::env::var_os(name).is_none()).map(|it| it.1);
    let named = arguments.split(['\0', '=']).chain(own).chain(["."]).map(|it| directory.join(it));
    // The permissions of these links show the access mode.
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    let writable = descriptors.filter(|it| it.metadata().is_ok_and(|it| it.mode() & 0o200 != 0));
    let open = writable.filter_map(|it| it.path().read_link().ok()).filter(|it| it.is_absolute());
    named.chain(open).map(private_tmp::machine_path).collect()
}

/// Returns `root` and the entries below it, breadth first and at most `limit`. It follows no links.
fn walk(
    root: &Path,
    limit: usize,
    is_searched: impl Fn(&Path) -> bool,
) -> Vec<(PathBuf, Metadata)> {
    let (mut found, mut queue) = (Vec::new(), VecDeque::from([root.to_owned()]));
    while found.len() < limit
        && let Some(path) = queue.pop_front()
    {
        let Ok(metadata) = path.symlink_metadata() else { continue };
        if metadata.is_dir() && found.len() + queue.len() < limit {
            let entries = fs::read_dir(&path).into_iter().flatten().flatten().take(limit);
            queue.extend(entries.map(|it| it.path()).filter(|it| is_searched(it)));
        }
        found.push((path, metadata));
    }
    found
}

fn is_named(path: &Path, pattern: &Regex) -> bool {
    pattern.is_match(&path.file_name().unwrap_or_default().to_string_lossy())
}

/// Whether a file is neither a PID, lock or configuration file, nor a log of text messages.
fn may_be_data(path: &Path) -> bool {
    let has_messages = |head: String| is_named(path, &MESSAGES_NAME) || MESSAGE.is_match(&head);
    !is_named(path, &AUXILIARY_NAME) && !head_of_text_log(path).is_some_and(has_messages)
}

/// Returns the beginning of a file that is named like a log, unless it is binary.
fn head_of_text_log(path: &Path) -> Option<String> {
    if !is_named(path, &LOG_NAME) {
        return None;
    }
    let mut head = Vec::new();
    // A file that has just been removed is classified by its name.
    let _ = File::open(path).and_then(|it| it.take(256).read_to_end(&mut head));
    (!head.contains(&0)).then(|| String::from_utf8_lossy(&head).into_owned())
}
