//! Runs a suite until it gives the expected verdict, or one that a retry must not clear.

use checker::{Finding, Verdict};
use serde_json::{Map, Value, json};

use crate::workspace::Workspace;

/// On a busy machine a short fault can miss, so each attempt has another seed and lasts longer.
const ATTEMPTS: u32 = 5;
/// This key of a case's suite has environment variables for the run.
pub(super) const VARIABLES: &str = "variables";

#[derive(PartialEq, Eq, Hash)]
pub(super) struct Case {
    /// The suite without its fault.
    pub(super) suite: Value,
    /// The fault's kind and options.
    pub(super) fault: Option<(String, Map<String, Value>)>,
    pub(super) seconds: u32,
    /// The checker that must report a violation, or `None` for a control, which must be valid.
    pub(super) found_by: Option<String>,
}

impl Case {
    /// Returns the suite's YAML for an attempt, counted from 1.
    fn render(&self, attempt: u32) -> String {
        let mut suite = self.suite.clone();
        suite.as_object_mut().unwrap().remove(VARIABLES);
        let duration = json!(format!("{}s", self.seconds * attempt));
        for phase in ["warm-up", "recovery"] {
            suite["phases"][phase] = json!(format!("{}ms", 400 * attempt));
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
        let (mut verdicts, mut transcript) = (Vec::new(), String::new());
        for attempt in 1..=ATTEMPTS {
            let suite = self.render(attempt);
            here.write(&format!("{name}.yaml"), &suite);
            let mut run = here.command(&format!("run {name}.yaml --seed {attempt} --runs {name}"));
            for (name, value) in self.suite[VARIABLES].as_object().into_iter().flatten() {
                run.env(name, value.as_str().unwrap());
            }
            let output = run.env("XDG_CACHE_HOME", here.path("cache")).output().unwrap();
            transcript = suite + &String::from_utf8_lossy(&[output.stderr, output.stdout].concat());
            let verdict = match output.status.code() {
                Some(0) => "valid",
                Some(1) => "invalid",
                Some(2) => "unknown",
                _ => "error",
            };
            verdicts.push(verdict);
            match (verdict, &self.found_by) {
                ("invalid", Some(checker)) if !has_violation(here, name, checker) => {}
                ("valid", None) | ("invalid", Some(_)) => return Ok(verdicts.join(", ")),
                ("invalid" | "error", _) => break,
                _ => {}
            }
        }
        let expected = self.found_by.as_deref().unwrap_or("no checker");
        eprintln!("expected a verdict with a violation by {expected}:\n{transcript}");
        Err(verdicts.join(", "))
    }
}

fn has_violation(here: &Workspace, name: &str, checker: &str) -> bool {
    let findings = here.read(&format!("{name}/calibration/latest/findings.json"));
    let findings: Vec<Finding> = serde_json::from_str(&findings).unwrap();
    findings.iter().any(|it| it.checker == checker && it.verdict == Verdict::Invalid)
}
