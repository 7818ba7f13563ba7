//! Records and checks the commands of a test.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result};
use checker::{Gap, Reason};
use itertools::Itertools as _;
use results::printable::one_line;
use sandbox::disk::recording::RecorderOptions;
use sandbox::disk::{DataDirectory, MountedDisk};

use super::outside;
use super::process::{Prints, Shell};
use super::terminal::Terminal;
use super::{CommandLine, Commands};
use crate::{
    ACKNOWLEDGED_FILE, Check, Outcome, Recorded, STATE_DIR, Steps, Subject, Symptom, SymptomKind,
    UsageError,
};

const DEFAULT_TIMEOUT: Duration = Duration::from_mins(1);
const OUTSIDE_FILES_MAX: usize = 5;

struct CommandSubject {
    commands: Commands,
    shell: Shell,
    state: PathBuf,
    /// The length of the output before the last check.
    position: usize,
}

impl Commands {
    pub(crate) fn open(self, home: &Path, seed: u64) -> Result<Box<dyn Subject>> {
        sandbox::network::fabric::enable_loopback()?;
        let shell = Shell {
            data: DataDirectory::create(home)?,
            terminal: Arc::new(Terminal::open().context("failed to open a pseudo-terminal")?),
            output: home.join("output"),
            log: home.join("log"),
            seed,
            timeout: self.timeout.unwrap_or(DEFAULT_TIMEOUT),
        };
        Ok(Box::new(CommandSubject {
            commands: self,
            shell,
            state: home.join(STATE_DIR),
            position: 0,
        }))
    }
}

impl CommandSubject {
    /// Runs a command. The exit code `detected` reports a corruption.
    fn run(
        &self,
        name: &str,
        line: &CommandLine,
        prints: Prints,
        detected: Option<i32>,
    ) -> Result<Outcome> {
        let status = self.shell.run(line, prints)?;
        // A shell reports signals and missing programs with the codes from 126 on.
        let is_wrong_data = matches!(prints, Prints::Messages)
            && self.commands.corruption_exit_code.is_some_and(|error| {
                status
                    .and_then(|it| it.code())
                    .is_some_and(|code| code < 126 && code != i32::from(error.get()))
            });
        let (kind, result) = match status {
            Some(status) if status.success() => return Ok(None),
            Some(status) if detected.is_some() && status.code() == detected => {
                (SymptomKind::Detected, "reported corruption".to_owned())
            }
            Some(status) => (SymptomKind::Violation, format!("failed ({status})")),
            None => (
                SymptomKind::Timeout,
                format!("did not end within {:.1?} (`timeout`)", self.shell.timeout),
            ),
        };
        let detail = self.shell.tail()?;
        let last_line = error_line(&detail).map(|it| format!(": {}", one_line(it.trim(), 200)));
        Ok(Some(Symptom {
            kind,
            summary: format!("{name} {result}{}", last_line.unwrap_or_default()),
            detail,
            is_wrong_data,
        }))
    }

    fn read(&self, name: &str) -> Result<Outcome> {
        self.run(name, &self.commands.check, Prints::Messages, None)
    }

    fn read_write_read(&self) -> Result<Outcome> {
        let outcome = self.read("the check")?;
        let Some(write) = self.commands.write.as_ref().filter(|_| outcome.is_none()) else {
            return Ok(outcome);
        };
        match self.run("the write after the recovery", write, Prints::Acknowledgements, None)? {
            None => self.read("the check after a further write"),
            failure => Ok(failure),
        }
    }

    fn run_steps(&self, steps: Steps) -> Result<Outcome> {
        match (steps, &self.commands.write) {
            (Steps::All, _) => self.read_write_read(),
            (Steps::ReadCorrupted, _) => {
                let detected = self.commands.corruption_exit_code.map(|it| it.get().into());
                self.run("the check", &self.commands.check, Prints::Messages, detected)
            }
            (Steps::RecoverAndWrite | Steps::Write, Some(write)) => {
                if steps == Steps::RecoverAndWrite
                    && let Some(symptom) = self.read("the check")?
                {
                    return Ok(Some(symptom));
                }
                self.disk().current_crash_point()?;
                self.run("the write after the recovery", write, Prints::Acknowledgements, None)
            }
            (Steps::Recover | Steps::RecoverAndWrite | Steps::Write, _) => self.read("the check"),
        }
    }

    fn mount(&mut self, options: RecorderOptions) -> Result<()> {
        let terminal = Arc::clone(&self.shell.terminal);
        self.shell.data.record(options, Box::new(move || terminal.position()))
    }

    fn disk(&self) -> &MountedDisk {
        self.shell.data.mounted().expect("a recording mounts the disk")
    }

    fn note_outside_files(&self, recorded: &mut Recorded, start: SystemTime) -> Result<()> {
        let data = self.shell.data.path();
        let runs = crate::scratch::runs_above(data);
        recorded.unknown = outside::changed_behind_link(data, runs, start).map(|it| {
            Reason::DataOutsideDisk.because(format!(
                "the workload changed {} through a link out of $DATA, where no crash reaches it",
                it.display()
            ))
        });
        let mut files = self.disk().written_outside();
        files.retain(|it| outside::may_hold_data(it, data));
        if !recorded.sees_syncs {
            files.extend(outside::changed_below(&std::env::current_dir()?, runs, start));
        }
        if !files.is_empty() {
            let names = files.iter().take(OUTSIDE_FILES_MAX).map(|it| it.display()).join(", ");
            recorded.gaps.push(Gap::scope(format!(
                "files outside $DATA that the workload opened for writing, such as {names}"
            )));
        }
        Ok(())
    }

    fn note_limits(&self, recorded: &mut Recorded) -> Result<()> {
        recorded.can_crash_recovery =
            self.commands.crash_recovery != Some(false) && self.read("")?.is_none();
        recorded.is_repeatable = self.commands.write.is_none() || self.read_write_read()?.is_none();
        let unrepeatable = |what| {
            Gap::from(
                Reason::UnrepeatableCommand.because(format!("{what} fails when it is repeated")),
            )
        };
        let gaps = [
            (!recorded.is_repeatable).then(|| unrepeatable("`write`")),
            (self.position == 0).then(|| Gap::scope("durability, because the workload printed no acknowledgement")),
            self.commands.write.is_none().then(|| Gap::scope("writes after a recovery; add a `write` command")),
            (!recorded.can_crash_recovery).then(|| match self.commands.crash_recovery {
                Some(true) => unrepeatable("the check"),
                _ => Gap::scope("crashes during and after a recovery: `crash-recovery` is off, or the check fails when it is repeated"),
            }),
        ];
        recorded.gaps.extend(gaps.into_iter().flatten());
        Ok(())
    }
}

/// Returns the message of a Rust panic, or the last line that looks like an error, or the last line.
fn error_line(output: &str) -> Option<&str> {
    let rust = output.lines().skip_while(|it| !it.contains(" panicked at ")).nth(1);
    let is_error = |line: &&str| {
        !line.starts_with([' ', '\t'])
            && ["error", "exception", "fatal", "panic:"]
                .iter()
                .any(|it| line.to_lowercase().contains(it))
    };
    rust.or_else(|| output.lines().rfind(is_error))
        .or(output.lines().rfind(|it| it.contains(char::is_alphabetic)))
}

/// Turns a failure without any fault into a usage error.
fn require_success(outcome: Outcome) -> Result<()> {
    let Some(Symptom { summary, detail, .. }) = outcome else { return Ok(()) };
    let detail = if detail.lines().count() > 1 { format!("\n{detail}") } else { String::new() };
    Err(UsageError(format!("without any crash, {summary}{detail}")).into())
}

impl Subject for CommandSubject {
    fn record(&mut self, options: RecorderOptions) -> Result<Recorded> {
        if let Some(setup) = &self.commands.setup {
            require_success(self.run("the setup", setup, Prints::Messages, None)?)?;
        }
        let (has_fault, acknowledged) =
            (options.failing_fsync.is_some(), options.directory.join(ACKNOWLEDGED_FILE));
        self.mount(RecorderOptions { watches_outside: !has_fault, ..options })?;
        // The times of files lag behind the system's clock.
        let (first, start) = (
            self.disk().current_crash_point()?,
            File::create(&self.shell.output)?.metadata()?.modified()?,
        );
        let mut recorded = Recorded { first, ready: first, ..Recorded::default() };
        let workload =
            self.run("the workload", &self.commands.workload, Prints::Acknowledgements, None)?;
        recorded.restart = recorded.finish(self.disk())?;
        self.position = self.shell.terminal.output().len();
        // After a setup, there is something to lose from the beginning.
        recorded.first_acknowledgement =
            u64::from(self.commands.setup.is_none() && (self.position > 0 || has_fault));
        if has_fault {
            recorded.after_restart = self.read_write_read()?;
            recorded.last = self.disk().current_crash_point()?;
        } else {
            require_success(workload)?;
            self.note_outside_files(&mut recorded, start)?;
            let outcome = self.read_write_read()?;
            let after_write = self.disk().current_crash_point()?;
            require_success(outcome)?;
            self.note_limits(&mut recorded)?;
            let crashes_write = self.commands.write.is_some()
                && recorded.is_repeatable
                && recorded.can_crash_recovery;
            recorded.last = if crashes_write { after_write } else { recorded.restart };
            recorded.finish(self.disk())?;
        }
        fs::write(acknowledged, &*self.shell.terminal.output())?;
        Ok(recorded)
    }

    fn check(&mut self, check: &Check) -> Result<Outcome> {
        self.shell.data.replace_with(&self.state)?;
        let mut output = Vec::new();
        self.position =
            File::open(&check.acknowledged)?.take(check.position).read_to_end(&mut output)?;
        *self.shell.terminal.output() = output;
        let timeout = self.commands.timeout.unwrap_or(DEFAULT_TIMEOUT);
        self.shell.timeout = timeout.min(check.timeout.unwrap_or(Duration::MAX));
        let Some(options) = &check.recorder else { return self.run_steps(check.steps) };
        self.mount(options.clone())?;
        let outcome = self.run_steps(check.steps)?;
        self.disk().current_crash_point()?;
        self.shell.data.unmount()?;
        fs::write(options.directory.join(ACKNOWLEDGED_FILE), &*self.shell.terminal.output())?;
        Ok(outcome)
    }

    fn save_evidence(&mut self, directory: &Path, _: &str) -> Result<()> {
        fs::copy(&self.shell.log, directory.join("check.log"))?;
        Ok(fs::write(
            directory.join(ACKNOWLEDGED_FILE),
            &self.shell.terminal.output()[..self.position],
        )?)
    }
}
