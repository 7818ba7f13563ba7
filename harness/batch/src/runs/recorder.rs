//! Keeps `batch.json` (the *record*) up to date with this process's *invocation*: its command line and its results.
//! The record is first saved, marked as unfinished, once its directory is known. So even a killed command leaves one.

use std::fs::{self, File};
use std::path::{Path, PathBuf, absolute};

use anyhow::Result;
use results::batch::Run;

use super::directory::lock_results_dir;
use super::exploration::ExplorationShard;
use super::invocation::Invocation;
use super::record::BatchRecord;

/// An invocation, and the directories in which it is recorded.
pub struct BatchRecorder {
    /// The invocation of this process, with its runs so far.
    pub invocation: Invocation,
    /// The directory given by `--results`, and the lock on it. It gets the record and its JUnit and Markdown reports.
    results_dir: Option<(Location, File)>,
    /// The directory that the command creates for its other output, such as its runs. It gets a copy of the record.
    output_dir: Option<Location>,
}

/// A directory in two forms: as the user gave it, and absolute in case the working directory changes later.
struct Location {
    as_given: PathBuf,
    absolute: PathBuf,
}

impl Location {
    fn new(path: &Path) -> Result<Location> {
        Ok(Location { as_given: path.to_owned(), absolute: absolute(path)? })
    }

    /// Returns the path as given if it still leads to the same directory, and otherwise the absolute path.
    fn path(&self) -> &Path {
        let is_same = absolute(&self.as_given).is_ok_and(|path| path == self.absolute);
        if is_same { &self.as_given } else { &self.absolute }
    }
}

impl BatchRecorder {
    /// Starts the record of the command line `arguments`, with secrets masked.
    pub fn new(arguments: &str) -> BatchRecorder {
        let invocation = Invocation::start(secrets::mask(arguments));
        BatchRecorder { invocation, results_dir: None, output_dir: None }
    }

    /// Locks `directory`, which must not hold other results, and saves the record there from now on.
    pub fn use_results_dir(&mut self, directory: &Path) -> Result<()> {
        self.results_dir = Some((Location::new(directory)?, lock_results_dir(directory)?));
        self.save()
    }

    /// Also saves the record in `directory` from now on. If the command resumes there, the old reports are removed.
    pub fn use_output_dir(&mut self, directory: &Path) -> Result<()> {
        self.output_dir = Some(Location::new(directory)?);
        self.save()?;
        let files = BatchRecord::RECORD_AND_REPORT_FILES.into_iter();
        for report in files.filter(|&name| name != BatchRecord::FILE) {
            let _ = fs::remove_file(directory.join(report));
        }
        Ok(())
    }

    /// Records which shard of a `schism explore` search this process runs.
    pub fn set_exploration(&mut self, shard: ExplorationShard) -> Result<()> {
        self.invocation.exploration = Some(shard);
        self.save()
    }

    /// Returns the locked results directory, if there is one.
    pub fn results_dir(&self) -> Option<&Path> {
        self.results_dir.as_ref().map(|(location, _)| location.path())
    }

    /// Returns the results directory, or else the command's output directory.
    pub fn directory(&self) -> Option<&Path> {
        self.results_dir().or(self.output_dir.as_ref().map(Location::path))
    }

    /// Appends a run or test case, with secrets masked. It is not saved yet.
    pub fn add(&mut self, mut run: Run) {
        // Mask now, because a secret may not be recognized after reports have shortened or wrapped the text.
        for text in [&mut run.message, &mut run.details].into_iter().chain(&mut run.case) {
            *text = secrets::mask(text);
        }
        self.invocation.runs.push(run);
    }

    /// Returns a record with only this invocation.
    pub fn to_record(&self) -> BatchRecord {
        self.record_for(self.directory().unwrap_or(Path::new(".")))
    }

    fn record_for(&self, directory: &Path) -> BatchRecord {
        // The record names its own directory, so that the paths of its runs can be corrected if it is moved. A *batch*
        // (a selection of suites and seeds) does not need that, because each run's path follows from suite and seed.
        let directory = (!self.invocation.is_batch()).then(|| directory.to_owned());
        let invocations = vec![Invocation { directory, ..self.invocation.clone() }];
        BatchRecord { calls: invocations, ..BatchRecord::default() }
    }

    /// Saves the record in both directories, and the reports only in the results directory.
    pub(super) fn save(&self) -> Result<()> {
        self.save_with_reports(/* wanted */ |_| false)
    }

    /// Saves the record and its reports. The output directory gets only the reports whose path is `wanted`.
    pub fn save_with_reports(&self, wanted: impl Fn(&Path) -> bool) -> Result<()> {
        if let Some(directory) = self.results_dir() {
            self.record_for(directory).save(directory, /* wanted */ |_| true)?;
        }
        if let Some(directory) = self.output_dir.as_ref().map(Location::path) {
            let wanted = |name: &str| name == BatchRecord::FILE || wanted(&directory.join(name));
            self.record_for(directory).save(directory, wanted)?;
        }
        Ok(())
    }
}
