//! Chooses how a reproduction is replayed, and checks crash states again.

use anyhow::anyhow;
use checker::{Finding, Reason, Verdict};
use crash::{SavedCause, SavedState, SubjectSpec, Symptom, SymptomKind};
use store_cli::Failure;

use super::{Kind, Reproduction, missing_state, parse_saved};
use crate::cli::crash_points::{enter_sandbox, failure};
use crate::cli::replay::{ReplayArguments, replay_plan};
use crate::cli::result::Reporter;
use crate::cli::{exit_code, print_error, recording, say, style};
use crate::trials::executor::Executor;

/// How a shell fails if it cannot execute or find a program, and how dash and Python fail without their script.
const NOT_STARTED: [&str; 6] = [
    "exit status: 126",
    "exit status: 127",
    "with code 126",
    "with code 127",
    "sh: 0: cannot open",
    "python3: can't open file",
];

impl Reproduction {
    pub(in crate::cli) fn replay(
        &self,
        arguments: &ReplayArguments,
        reporter: &mut Reporter,
    ) -> Result<u8, Failure> {
        match &self.kind {
            Kind::CrashState(None) => Err(missing_state()),
            Kind::CrashState(Some(_)) if arguments.record || arguments.exact.exact => {
                Err(Failure::usage(anyhow!("--record and --exact need a run, not a crash state")))
            }
            Kind::CrashState(Some(state)) => {
                let finding = self.check_state(state, arguments.times)?;
                say(&format!("Verdict {}", finding.verdict()))?;
                self.add_case(&[finding], reporter).map(exit_code)
            }
            Kind::Plan | Kind::Recording if arguments.exact.exact => {
                let runs = self.resolve(&arguments.runs)?;
                let _entered = self.enter()?;
                recording::replay(&self.path, &runs, &arguments.exact, arguments.judge, reporter)
            }
            Kind::Recording => {
                print_error("note: this runs the plan again; --exact replays the recording");
                replay_plan(self, arguments, reporter)
            }
            Kind::Plan => replay_plan(self, arguments, reporter),
        }
    }

    /// Adds `findings` that have no run directory to the command's result, and returns their verdict.
    pub(in crate::cli) fn add_case(
        &self,
        findings: &[Finding],
        reporter: &mut Reporter,
    ) -> Result<Verdict, Failure> {
        let (suite, _) = self.suite_and_seed()?;
        let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
        let mut case = reporter.case(&suite, &self.bundle_name()?, verdict);
        case.explain_findings(findings);
        reporter.collect(findings, None, false);
        case.repeat = self.replay_command();
        reporter.add(case);
        Ok(verdict)
    }

    /// Starts the program on copies of the state, until it fails or has passed so many `times`.
    fn check_state(&self, state: &SavedState, times: u16) -> Result<Finding, Failure> {
        let entered = self.enter()?;
        if entered.is_none() {
            print_error("note: the state was moved, so its commands run in the current directory");
        }
        let plan = match &state.subject {
            SubjectSpec::Server(plan) => Some(parse_saved(plan)?),
            SubjectSpec::Commands(..) => None,
        };
        enter_sandbox(plan.as_ref())?;
        let executor = Executor::new(None, None, "").map_err(Failure::harness)?;
        let cause = SavedCause::read(&self.path);
        for _ in 0..times {
            let Some(mut symptom) = state.check(&self.path, &executor).map_err(failure)? else {
                continue;
            };
            say(format!("{}\n{}", symptom.detail, style().wrap("Result  ", &symptom.summary))
                .trim())?;
            if symptom.kind != SymptomKind::Detected {
                compare(&mut symptom, &cause)?;
                return Ok(cause.finding(&Some(symptom)));
            }
        }
        Ok(cause.finding(&None))
    }
}

/// Points out a failure other than the saved one. A program that this machine lacks is no violation.
fn compare(symptom: &mut Symptom, cause: &SavedCause) -> Result<(), Failure> {
    if cause.has_symptom(symptom) {
        return Ok(());
    }
    let saved = cause.symptom().summary;
    if NOT_STARTED.iter().any(|it| symptom.summary.contains(it) && !saved.contains(it)) {
        symptom.kind = crash::SymptomKind::Undecided(Reason::UnreliableCheck);
    }
    say(style().wrap("Before  ", &saved).trim_end())
}
