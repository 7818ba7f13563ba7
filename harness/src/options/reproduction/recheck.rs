//! Checks a saved run again, without starting the program under test. Its `RecordedRunKind` is an ordinary run
//! (`Plan`), a run recorded in a VM (`Recording`), or the files that a simulated crash left (`CrashState`). A *finding*
//! is the result of one checker. *Checker commands* are external programs that a plan names as checkers. They run only
//! on request, because the plan may come from an untrusted source.

use checker::{Budget, Checker, Finding, History, Verdict};
use plan::Plan;
use results::{Bundle, RunDirectory};
use run::checking;
use search::migration::crash_state;
use store_cli::Failure;
use workloads::CheckerCommand;

use super::{RecordedRun, RecordedRunKind};
use crate::output::print_error;

impl RecordedRun {
    /// Returns the saved findings of a run without a history, if they include a violation. Crash tests of shell
    /// commands record no history, and a history with secrets may be left out of a *bundle* (an archive of a run).
    pub(crate) fn findings_without_history(&self) -> Option<Vec<Finding>> {
        let has_history = self.directory().is_ok_and(|run| run.history().exists());
        let may_lack_history = matches!(self.kind, RecordedRunKind::CrashState(_))
            || self.is_from_bundle()
            || results::artifact::has_withheld_files(&self.path);
        (may_lack_history && !has_history && self.saved_findings().iter().any(is_violation))
            .then(|| self.reuse_saved_findings())
    }

    /// Runs the plan's checkers on `history`. Checker commands are executed only with `run_commands`.
    pub(crate) fn recheck(
        &self,
        plan: &Plan,
        history: &History,
        run_commands: bool,
        budget: &Budget,
    ) -> Result<Vec<Finding>, Failure> {
        let is_crash_state = matches!(self.kind, RecordedRunKind::CrashState(_));
        // The histories of earlier releases do not mark the restart after the crash, which the checkers need.
        if is_crash_state && !crash_state::can_be_rechecked(history) {
            return Ok(self.reuse_saved_findings());
        }
        let _working_dir_guard = self.enter_working_dir()?;
        let saved = (!run_commands).then(|| self.command_findings(plan, history));
        let file = self.directory()?.history();
        let mut findings =
            checking::check_with_commands(plan, saved.as_deref(), history, &file, budget);
        if is_crash_state {
            self.merge_saved_violations(&mut findings);
        }
        Ok(findings)
    }

    /// Returns the first checker command that a recheck has to execute. Only ordinary runs have to execute any.
    pub(crate) fn required_checker_command(&self, plan: &Plan) -> Option<CheckerCommand> {
        let needs_command = matches!(self.kind, RecordedRunKind::Plan);
        checking::checker_commands(plan).into_iter().next().filter(|_| needs_command)
    }

    /// Adds the violations that the original check found and this one did not, for example because it had less time.
    pub(crate) fn merge_saved_violations(&self, findings: &mut Vec<Finding>) {
        let has_new_violation = findings.iter().any(is_violation);
        for saved in self.saved_findings().into_iter().filter(is_violation) {
            let is_same = |finding: &Finding| is_same_check(finding, &saved);
            if findings.iter().any(|finding| is_same(finding) && is_violation(finding)) {
                continue;
            }
            match findings.iter_mut().find(|finding| is_same(finding)) {
                Some(finding) => finding.clone_from(&saved),
                // The checker may have been renamed since, so one of the new violations may be this same one.
                None if has_new_violation => continue,
                None => findings.push(saved.clone()),
            }
            let checker = results::printable::one_line(&saved.checker, /* chars_max */ 200);
            print_error(&format!(
                "note: the saved violation of {checker} is kept, although this check did not find it"
            ));
        }
    }

    /// Returns a finding for each checker command without executing it. VM recordings and crash states use the saved
    /// finding, because the command's input files may be gone. For other runs, `CheckerCommand::check` returns unknown.
    fn command_findings(&self, plan: &Plan, history: &History) -> Vec<Finding> {
        let mut saved = match self.kind {
            RecordedRunKind::Plan => Vec::new(),
            RecordedRunKind::CrashState(_) | RecordedRunKind::Recording => self.saved_findings(),
        };
        let finding_of = |command: &CheckerCommand| {
            let not_run = command.check(history);
            let index = saved.iter().position(|finding| is_same_check(finding, &not_run));
            index.map_or(not_run, |index| saved.remove(index))
        };
        checking::checker_commands(plan).iter().map(finding_of).collect()
    }

    fn reuse_saved_findings(&self) -> Vec<Finding> {
        print_error("note: this is the saved result; `schism replay` tests the program again");
        self.saved_findings()
    }

    pub(crate) fn saved_findings(&self) -> Vec<Finding> {
        // `path` is a directory, or a plan file inside a run directory or an unpacked bundle.
        let dir = self.path.parent().filter(|_| self.path.is_file()).unwrap_or(&self.path);
        let run = RunDirectory::open(Bundle::run_dir_in(dir).as_deref().unwrap_or(dir));
        let findings = run.ok().and_then(|run| results::load_findings(&run).ok());
        let findings = findings.unwrap_or_default();
        match self.kind {
            // This restores the violation if an earlier release has overwritten it.
            RecordedRunKind::CrashState(_) => crash_state::restore_findings(&self.path, findings),
            RecordedRunKind::Plan | RecordedRunKind::Recording => findings,
        }
    }
}

fn is_violation(finding: &Finding) -> bool {
    finding.verdict() == Verdict::Invalid
}

fn is_same_check(one: &Finding, other: &Finding) -> bool {
    one.checker == other.checker && one.keyspace == other.keyspace
}
