//! Opens the path given to a command such as `schism replay`. It may be a plan, a run directory, a QEMU recording, or a
//! *crash state* (the files left by a simulated crash). A *bundle*, an archive of any of these, is unpacked first.

use std::path::Path;
use std::{env, fs};

use anyhow::{Context, Result, bail};
use crash::{SavedState, SubjectSpec};
use results::{Bundle, RunDirectory};
use search::crash_points::server::NETWORK_MODE as CRASH_STATE_MODE;
use store_cli::Failure;
use tempfile::TempDir;
use vm::Recording;

use super::{RecordedRun, RecordedRunKind};
use crate::output::print_error;

#[derive(Clone, Copy)]
pub(crate) enum UnpackLocation<'a> {
    TemporaryDirectory,
    /// Unpacks into `bundles/` below this directory and keeps the files, because the new reports refer to them.
    KeepUnder(&'a Path),
}

impl RecordedRun {
    /// Whether `path` is a run, a crash state or a bundle. A run counts even if some files are *withheld*: moved
    /// out of it before a CI upload, because they hold secrets.
    pub(crate) fn exists_at(path: &Path) -> bool {
        Bundle::is_archive(path)
            || Bundle::run_dir_in(path).is_some()
            || SavedState::is_in(path)
            || results::artifact::has_withheld_files(path)
            || RunDirectory::open(path).is_ok_and(|run| Bundle::plan_of(&run).exists())
    }

    pub(crate) fn open(path: &Path, unpack: UnpackLocation<'_>) -> Result<RecordedRun, Failure> {
        let opened = if path.is_dir() {
            // If files were withheld, prefer the complete copy of the run on this machine.
            RecordedRun::open_directory(&results::artifact::with_withheld_files(path))
        } else if Bundle::is_archive(path) {
            RecordedRun::open_archive(path, unpack)
                .with_context(|| format!("failed to unpack {}", path.display()))
        } else {
            RecordedRun::open_plan(path)
        };
        opened.map_err(Failure::usage)
    }

    fn open_directory(path: &Path) -> Result<RecordedRun> {
        let run = RunDirectory::open(Bundle::run_dir_in(path).as_deref().unwrap_or(path))?;
        let kind = if SavedState::is_in(run.path()) {
            let state = SavedState::read(run.path())?;
            // The crashed program was a list of user commands. Register their secrets, so that output masks them.
            if let SubjectSpec::Commands(commands, ..) = &state.subject {
                secrets::add_document(&serde_yaml::to_value(commands)?);
            }
            RecordedRunKind::CrashState(Some(Box::new(state)))
        // Older bundles hold only the report of a crash state, without its files. A special `network_mode` marks them.
        } else if results::load_info(&run).is_ok_and(|info| info.network_mode == CRASH_STATE_MODE) {
            RecordedRunKind::CrashState(/* saved_state */ None)
        } else if Recording::is_in(run.path()) {
            RecordedRunKind::Recording
        } else {
            ensure_single_run(&run)?;
            RecordedRunKind::Plan
        };
        // Resolve symlinks now, because the link `runs/latest` may soon point to another run.
        let path = run.path().canonicalize()?;
        Ok(RecordedRun { kind, path, bundle: Bundle::root_of(&run), _temporary: None })
    }

    fn open_archive(path: &Path, unpack: UnpackLocation<'_>) -> Result<RecordedRun> {
        let parent = match unpack {
            UnpackLocation::TemporaryDirectory => env::temp_dir(),
            UnpackLocation::KeepUnder(runs) => runs.join("bundles"),
        };
        fs::create_dir_all(&parent)
            .with_context(|| format!("failed to create {}", parent.display()))?;
        let mut temp_dir = TempDir::with_prefix_in("bundle-", parent)?;
        let root = Bundle::unpack(path, temp_dir.path())?;
        if !RecordedRun::exists_at(&root) {
            bail!("it is no bundle of schism");
        }
        let opened = RecordedRun::open_directory(&root)?;
        if let UnpackLocation::KeepUnder(_) = unpack {
            temp_dir.disable_cleanup(true);
            print_error(&format!("bundle  {}", root.display()));
        }
        Ok(RecordedRun { _temporary: Some(temp_dir), ..opened })
    }

    fn open_plan(path: &Path) -> Result<RecordedRun> {
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        // If this plan belongs to a crash state, open that state. Rerunning the plan would crash at another point.
        if let Some(parent) = path.parent().filter(|dir| RecordedRun::exists_at(dir))
            && let state @ RecordedRun { kind: RecordedRunKind::CrashState(_), .. } =
                RecordedRun::open_directory(parent)?
            && state.plan_file() == path
        {
            return Ok(state);
        }
        Ok(RecordedRun { kind: RecordedRunKind::Plan, path, bundle: None, _temporary: None })
    }
}

fn ensure_single_run(run: &RunDirectory) -> Result<()> {
    if RecordedRun::exists_at(run.path()) || run.history().exists() {
        return Ok(());
    }
    let subdirs = |path: &Path| {
        let entries = path.read_dir().into_iter().flatten().flatten();
        itertools::sorted(entries.map(|entry| entry.path()).filter(|path| path.is_dir()))
    };
    let mut nested = subdirs(run.path()).chain(subdirs(run.path()).flat_map(|dir| subdirs(&dir)));
    let Some(example) = nested.find(|dir| RecordedRun::exists_at(dir)) else { return Ok(()) };
    let (path, example) = (run.path().display(), example.display());
    bail!("{path} is no run directory; name a result in it, such as {example}")
}
