//! Runs a suite until it gives the expected verdict, or one that a retry must not clear.

use checker::{Finding, Verdict};
use serde_json::{Map, Value, json};

use crate::workspace::Workspace;

/// On a busy machine a short fault can miss, so each attempt has another seed and lasts longer.
/// The nightly run keeps these retries from hiding a weak case.
const ATTEMPTS: usize = 5;
/// This key of a case's suite has environment variables for the run.
pub(super) const VARIABLES: &str = "variables";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Outcome {
    Valid,
    Found,
    FoundByAnotherChecker,
    FalseAlarm,
    Unknown,
    Error,
}

#[derive(PartialEq, Eq, Hash)]
pub(super) struct Case {
    /// The suite without its fault.
    pub(super) suite: Value,
    /// The fault's kind and options.
    pub(super) fault: Option<(String, Map<String, Value>)>,
    pub(super) seconds: usize,
    /// The checker that must report a violation, or `None` for a control, which must be valid.
    pub(super) found_by: Option<String>,
}

impl Case {
    /// Returns the suite's YAML with its phases multiplied by `stretch`.
    fn render(&self, stretch: usize) -> String {
        let mut suite = self.suite.clone();
        suite.as_object_mut().unwrap().remove(VARIABLES);
        let duration = json!(format!("{}s", self.seconds * stretch));
        for phase in ["warm-up", "recovery"] {
            suite["phases"][phase] = json!(format!("{}ms", 400 * stretch));
        }
        suite["phases"]["faults"] = duration.clone();
        if let Some((kind, mut options)) = self.fault.clone() {
            if !options.contains_key("every") {
                options.extend([("at".into(), json!("0s")), ("lasting".into(), duration)]);
            }
            suite["faults"] = json!([{ kind: options }]);
        }
        serde_yaml::to_string(&suite).unwrap()
    }

    /// Returns the verdicts of all attempts, as an error if the last one is not the expected one.
    /// `name` must be unique in the workspace.
    pub(super) fn run(&self, here: &Workspace, name: &str) -> Result<String, String> {
        let expected = if self.found_by.is_some() { Outcome::Found } else { Outcome::Valid };
        let mut outcomes = Vec::new();
        for attempt in 1..=ATTEMPTS {
            let (outcome, transcript) = self.attempt(here, name, attempt, attempt);
            outcomes.push(outcome);
            if outcome == expected {
                return Ok(format!("{outcomes:?}"));
            }
            if matches!(outcome, Outcome::FalseAlarm | Outcome::Error) || attempt == ATTEMPTS {
                eprintln!("expected {expected:?}:\n{transcript}");
                break;
            }
        }
        Err(format!("{outcomes:?}"))
    }

    /// Runs the suite once, `stretch` times as long as the table says. Also returns the suite and its output.
    pub(super) fn attempt(
        &self,
        here: &Workspace,
        name: &str,
        seed: usize,
        stretch: usize,
    ) -> (Outcome, String) {
        let suite = self.render(stretch);
        here.write(&format!("{name}.yaml"), &suite);
        let mut run = here.command(&format!("run {name}.yaml --seed {seed} --runs {name}"));
        for (name, value) in self.suite[VARIABLES].as_object().into_iter().flatten() {
            run.env(name, value.as_str().unwrap());
        }
        let output = run.env("XDG_CACHE_HOME", here.path("cache")).output().unwrap();
        let outcome = match (output.status.code(), &self.found_by) {
            (Some(0), _) => Outcome::Valid,
            (Some(1), None) => Outcome::FalseAlarm,
            (Some(1), Some(checker)) if has_violation(here, name, checker) => Outcome::Found,
            (Some(1), Some(_)) => Outcome::FoundByAnotherChecker,
            (Some(2), _) => Outcome::Unknown,
            _ => Outcome::Error,
        };
        (outcome, suite + &String::from_utf8_lossy(&[output.stderr, output.stdout].concat()))
    }
}

fn has_violation(here: &Workspace, name: &str, checker: &str) -> bool {
    let findings = here.read(&format!("{name}/calibration/latest/findings.json"));
    let findings: Vec<Finding> = serde_json::from_str(&findings).unwrap();
    findings.iter().any(|it| it.checker == checker && it.verdict() == Verdict::Invalid)
}
