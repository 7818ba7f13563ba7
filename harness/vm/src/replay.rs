//! Opens a recording, and replays it.
//!
//! The guest's requests carry all its output, and its clock in nanoseconds four times a second. Each is compared with
//! the recorded one, so a replay stops soon after it diverges.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use jiff::Timestamp;
use results::{Bundle, RunDirectory};

use crate::files::Files;
use crate::format::{self, Manifest, digest_file, hash_request};
use crate::gdb::Debugger;
use crate::machine::{Machine, Mode, Qemu};
use crate::outputs::Outputs;
use crate::protocol::{Reply, Request, RunEnd};
use crate::{Console, StopPoint, divergence};

/// A recording whose files are all present and unchanged.
pub struct Recording {
    pub(crate) run: RunDirectory,
    pub(crate) manifest: Manifest,
    pub(crate) files: Files,
}

impl Recording {
    /// Whether the run in the directory `run` was recorded to its end.
    pub fn is_in(run: &Path) -> bool {
        run.join(format::DIRECTORY).join(format::MANIFEST).exists()
    }

    /// Opens and verifies the recording in the run directory `run`.
    pub fn open(run: &Path) -> Result<Recording> {
        let (shown, directory) = (run.display(), run.join(format::DIRECTORY));
        ensure!(
            directory.exists()
                || run.join("plan.yaml").exists()
                || run.join("history.jsonl").exists(),
            "{shown} is no run directory"
        );
        ensure!(
            directory.exists(),
            "{shown} has no recording; try to capture its failure with `schism replay {} --record --times 10`",
            results::shell_word(run)
        );
        ensure!(
            Recording::is_in(run),
            "the recording in {shown} is incomplete, because its run did not end"
        );
        let manifest = read_manifest(&directory.join(format::MANIFEST))?;
        for name in format::PARTS {
            let path = directory.join(name);
            let digest =
                digest_file(&path).with_context(|| format!("failed to read {}", path.display()))?;
            ensure!(
                manifest.parts.get(name) == Some(&digest),
                "{} is truncated or corrupt",
                path.display()
            );
        }
        let files = Files::open(&directory, &manifest.files)?;
        // The link `latest` may name another run soon.
        Ok(Recording { run: RunDirectory::open(&run.canonicalize()?)?, manifest, files })
    }

    /// Returns the directory of the recorded run.
    pub fn run(&self) -> &Path {
        self.run.path()
    }

    /// Returns the path of the plan as it was recorded.
    pub fn plan(&self) -> Result<&Path> {
        Ok(&self.files.source(&self.manifest.job.run.join("plan.yaml"))?.path)
    }

    pub(crate) fn part(&self, name: &str) -> PathBuf {
        self.run().join(format::DIRECTORY).join(name)
    }

    /// Refuses any QEMU other than the recorded one.
    pub fn check_qemu(&self) -> Result<()> {
        let recorded = &self.manifest.qemu_version;
        let qemu = Qemu::find().with_context(|| format!("the recording needs QEMU {recorded}"))?;
        ensure!(
            qemu.version == *recorded,
            "the recording needs QEMU {recorded}, but the PATH has {}",
            qemu.version
        );
        let digests = qemu.digests()?;
        for (name, digest) in &self.manifest.qemu {
            ensure!(
                digests.get(name) == Some(digest),
                "QEMU's file {name} differs from the one that was recorded"
            );
        }
        Ok(())
    }

    /// Adds the recording to `bundle`, with a copy of every file that it has read.
    pub fn add_to(&self, bundle: &mut Bundle) -> Result<()> {
        let directory = Path::new(format::DIRECTORY);
        for name in format::PARTS.into_iter().chain([format::MANIFEST]) {
            bundle.add_recording_file(&directory.join(name), &self.part(name));
        }
        for (path, source) in &self.files.sources {
            if !self.manifest.job.images.values().any(|it| path.starts_with(it)) {
                bundle.refuse_secret(
                    path.as_ref(),
                    &source.path,
                    self.manifest.private_files.contains(path),
                )?;
            }
            bundle.add_recording_file(
                &directory.join(format::COPIES).join(&source.digest),
                &source.path,
            );
        }
        for (name, value) in &self.manifest.job.environment {
            if secrets::is_secret_variable(name, value) {
                bundle.warnings.push(format!("the recording has the value of {name}"));
            }
        }
        bundle.describe_exact_replay(&self.manifest.qemu_version);
        bundle.warnings.push(format!(
            "the recording has {} files of this machine and {} environment variables; {} lists them",
            self.manifest.files.len(),
            self.manifest.job.environment.len(),
            self.part(format::MANIFEST).display()
        ));
        Ok(())
    }

    /// Replays into the run directory `into`, and verifies its history and logs against the original.
    pub fn replay(
        &self,
        into: &Path,
        stop: Option<StopPoint>,
        console: &dyn Console,
    ) -> Result<RunEnd> {
        self.warn_of_edits(console);
        let debugger = stop.map(Debugger::new).transpose()?;
        let mode = debugger.as_ref().map_or(Mode::Replay, |it| Mode::Debug(it.directory()));
        let execution = File::open(self.part(format::EXECUTION))?;
        let mut machine =
            Machine::start(&Qemu::find()?, &self.manifest.boot, &self.files, &execution, mode)?;
        if let Some(debugger) = debugger {
            machine.attach(debugger)?;
        }
        let ending = self.serve(&mut machine, &Outputs { run: into, console })?;
        if let Some(difference) = divergence::find(self.run(), into, true) {
            bail!(
                "the replay matches the recording, but the original run's files were changed later: {difference}"
            );
        }
        console.print("exact   the history, events and logs are identical to the original");
        Ok(ending)
    }

    fn serve(&self, machine: &mut Machine, outputs: &Outputs<'_>) -> Result<RunEnd> {
        let mut verified_until = self.manifest.boot.time;
        for line in fs::read_to_string(self.part(format::REPLIES))?.lines() {
            let (hash, reply) = line.split_once(' ').unwrap_or_default();
            let frame = machine.receive(outputs.console);
            let frame = frame.with_context(|| {
                format!("the replay stopped {}", self.describe_time(verified_until))
            })?;
            let request = serde_json::from_slice(&frame.message)?;
            outputs.accept(&request, &frame.data)?;
            if hash != hash_request(&frame) {
                let difference = divergence::find(self.run(), outputs.run, false);
                let difference = difference
                    .as_deref()
                    .unwrap_or("the history and logs are identical up to there");
                bail!("the replay diverged {}: {difference}", self.describe_time(verified_until));
            }
            let mut data = Vec::new();
            match request {
                Request::Read { path, offset, length }
                    if matches!(serde_json::from_slice(reply.as_bytes())?, Reply::Done) =>
                {
                    data = self.files.read(&path, offset, length.into())?;
                }
                Request::Poll(time) => verified_until = time,
                Request::Exit(ending) => return Ok(ending),
                _ => {}
            }
            machine.reply(reply, &data)?;
        }
        bail!("the recording ends before its run")
    }

    fn describe_time(&self, time: Timestamp) -> String {
        match results::load_info(&self.run) {
            Ok(info) if time >= info.started => {
                format!(
                    "after {:.2} s of the history",
                    time.duration_since(info.started).as_secs_f64()
                )
            }
            _ => format!(
                "{:.2} s after the boot",
                time.duration_since(self.manifest.boot.time).as_secs_f64().max(0.0)
            ),
        }
    }

    /// Users who have edited a script may expect the replay to run the new one.
    fn warn_of_edits(&self, console: &dyn Console) {
        for (name, source) in &self.files.sources {
            let path = Path::new(name);
            if source.path != path
                && path.is_file()
                && digest_file(path).is_ok_and(|it| it != source.digest)
                && !path.starts_with("/usr")
                && !path.starts_with("/etc")
            {
                console.print(&format!(
                    "warning: {name} has changed; the replay uses the recorded copy"
                ));
            }
        }
    }
}

fn read_manifest(path: &Path) -> Result<Manifest> {
    let text = fs::read(path).with_context(|| format!("failed to read {}", path.display()))?;
    let corrupt = || format!("{} is truncated or corrupt", path.display());
    let untyped: serde_json::Value = serde_json::from_slice(&text).with_context(corrupt)?;
    let version = untyped["version"].as_u64().with_context(corrupt)?;
    ensure!(
        version == format::VERSION,
        "the recording has version {version}, which needs a newer schism"
    );
    serde_json::from_slice(&text).with_context(corrupt)
}
