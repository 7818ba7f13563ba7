//! A failing state that was kept, so that it can be checked again.
//!
//! Its directory has the files as the crash left them in `data/`, the subject in `crash-state.json`, and the
//! subject's evidence. The description in a bundle has version 2, which adds `attributes` and `{{bundle}}`.

mod attributes;
mod cause;

use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use results::{Bundle, CrashBundle, RunDirectory};
use serde::{Deserialize, Serialize};

use self::attributes::Attributes;
pub(crate) use self::cause::CauseFields;
pub use self::cause::SavedCause;
use crate::scratch::{Scratch, Storage, WORK};
use crate::worker::Worker;
use crate::{ACKNOWLEDGED_FILE, Check, Monitor, Outcome, Steps, SubjectSpec, UsageError};

const FILE: &str = "crash-state.json";
const FILE_BYTES_MAX: u64 = 64 << 20;
pub(crate) const DATA: &str = "data";
const VERSION: u32 = 1;
const BUNDLED_VERSION: u32 = 2;
/// Stands for the top of a bundle in commands. A relative path would not survive their `cd`.
const ANCHOR: &str = "{{bundle}}";

/// The description of a saved state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SavedState {
    version: u32,
    /// The program that has failed.
    pub subject: SubjectSpec,
    /// Where its commands ran.
    pub working_directory: PathBuf,
    /// Where it was saved.
    pub directory: PathBuf,
    is_corrupted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    attributes: Option<Attributes>,
}

impl SavedState {
    pub(crate) fn write(directory: &Path, subject: &SubjectSpec, is_corrupted: bool) -> Result<()> {
        let (subject, working_directory) = (subject.clone(), std::env::current_dir()?);
        let saved = SavedState {
            version: VERSION,
            subject,
            working_directory,
            directory: directory.canonicalize()?,
            is_corrupted,
            attributes: None,
        };
        Ok(fs::write(directory.join(FILE), serde_json::to_string(&saved)?)?)
    }

    /// Whether `directory` holds a saved state.
    pub fn is_in(directory: &Path) -> bool {
        directory.join(FILE).exists()
    }

    /// Reads the description in `directory`.
    pub fn read(directory: &Path) -> Result<SavedState> {
        let read = || {
            let file = decoding::decode(File::open(directory.join(FILE))?).take(FILE_BYTES_MAX);
            let saved: SavedState = serde_json::from_reader(BufReader::new(file))?;
            ensure!(
                saved.version <= BUNDLED_VERSION,
                "it has version {}, and needs a newer schism",
                saved.version
            );
            Ok(saved)
        };
        read().with_context(|| format!("failed to read {}", directory.join(FILE).display()))
    }

    /// Collects the bundle of the state in `directory`. `includes` are absolute paths of further files.
    pub fn bundle(
        &self,
        directory: &RunDirectory,
        suite: &str,
        includes: &[PathBuf],
    ) -> Result<Bundle> {
        let path = directory.path();
        require_files(path)?;
        let saved = path.join(FILE).metadata()?.modified()?.try_into()?;
        let mut bundle =
            CrashBundle::new(directory.clone(), &self.working_directory, includes, saved)?;
        let mut portable = SavedState { version: BUNDLED_VERSION, ..self.clone() };
        match &mut portable.subject {
            SubjectSpec::Server(plan) => *plan = bundle.add_plan(plan)?,
            SubjectSpec::Commands(commands, _) => {
                let mut document = serde_yaml::to_value(&*commands)?;
                bundle.add_commands(&mut document, ANCHOR);
                *commands = serde_yaml::from_value(document)?;
            }
        }
        if portable.attributes.is_none() {
            portable.attributes = Some(Attributes::read(&path.join(DATA))?);
        }
        bundle.add_text(FILE, serde_json::to_string(&portable)?);
        bundle.add_report(cause::FILE);
        bundle.add_report(cause::FIELDS_FILE);
        bundle.add_report("check.log");
        bundle.add_data(ACKNOWLEDGED_FILE);
        bundle.add_data(DATA);
        Ok(bundle.finish(suite, &SavedCause::read(path).text)?)
    }

    /// Checks a copy of the state in the absolute path `directory`. *Requires* a sandbox.
    pub fn check(&self, directory: &Path, monitor: &dyn Monitor) -> Result<Outcome> {
        require_files(directory)?;
        let home = tempfile::tempdir().context("failed to create a temporary directory")?;
        let subject = self.anchored_subject(&home.path().join("bundle"))?;
        let mut scratch = Scratch::create(home.path())?;
        let own_path = std::mem::replace(&mut scratch.work, self.directory.with_file_name(WORK));
        let goes_on = || !monitor.is_stopped();
        let start = |scratch: &Scratch| Worker::start(&subject, scratch, Storage::Memory, &goes_on);
        let mut worker = start(&scratch).or_else(|error| {
            scratch.work = own_path;
            let note = format!("note: the data has another path than it had in the test: {error}");
            start(&scratch).inspect(|_| monitor.print_note(&note))
        })?;
        let data = directory.join(DATA);
        self.copy(&data, &worker.state())
            .with_context(|| format!("failed to copy {}", data.display()))?;
        let steps = if self.is_corrupted { Steps::ReadCorrupted } else { Steps::All };
        worker.check(Check {
            acknowledged: directory.join(ACKNOWLEDGED_FILE),
            position: u64::MAX,
            steps,
            timeout: None,
            recorder: None,
        })
    }

    /// Replaces the anchor with a new `link` to the current directory, whose own path may need quotes in a script.
    fn anchored_subject(&self, link: &Path) -> Result<SubjectSpec> {
        symlink(std::env::current_dir()?, link)?;
        let json = serde_json::to_string(&self.subject)?;
        Ok(serde_json::from_str(&json.replace(ANCHOR, &link.to_string_lossy()))?)
    }

    fn copy(&self, data: &Path, to: &Path) -> Result<()> {
        let is_foreign = data.metadata()?.uid() != nix::unistd::geteuid().as_raw();
        // `cp` keeps hard links, holes, times and extended attributes.
        let mut copy = Command::new("cp");
        copy.arg("-a").args(is_foreign.then_some("--no-preserve=ownership"));
        let status = copy.arg(data.join(".")).arg(to).status()?;
        ensure!(status.success(), "cp failed ({status})");
        Ok(self.attributes.as_ref().map_or(Ok(()), |it| it.restore(to))?)
    }
}

fn require_files(directory: &Path) -> Result<()> {
    for path in [DATA, ACKNOWLEDGED_FILE].map(|name| directory.join(name)) {
        ensure!(path.exists(), UsageError(format!("the crash state lacks {}", path.display())));
    }
    Ok(())
}
