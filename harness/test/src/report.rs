//! The result of a run or of a check.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use serde_json::Value;

use crate::program::{CHILD_VARIABLE, Error, Program, Scratch, or_panic};

/// The worst result of all checkers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Every checked property holds.
    Valid,
    /// No violation was found, but not everything could be checked.
    Unknown,
    /// A property was violated.
    Invalid,
}

impl Verdict {
    fn of(name: &Value) -> Verdict {
        match name.as_str() {
            Some("valid") => Verdict::Valid,
            Some("invalid") => Verdict::Invalid,
            _ => Verdict::Unknown,
        }
    }
}

/// The result of a run or of a check. It is displayed as text for people.
///
/// The files of a run that [passes](Report::passes) are removed with it, unless the test panics or
/// [keeps](Report::keep) them.
#[derive(Debug)]
#[must_use = "a violation is a verdict, not an error: call `assert_valid`"]
pub struct Report {
    verdict: Verdict,
    passes: bool,
    findings: Value,
    text: String,
    /// The run directory or the history, and the call that reports on it.
    path: PathBuf,
    call: Vec<OsString>,
    program: Program,
    scratch: Option<Scratch>,
}

impl Report {
    pub(crate) fn of_run(
        program: &Program,
        mut scratch: Scratch,
        directory: &Path,
        summary: &Value,
        findings: Value,
        text: String,
    ) -> Report {
        let known = &summary["known"];
        let conclusion = known.get("conclusion").unwrap_or(&summary["verdict"]);
        let lacks_required =
            items(&known["entries"]).any(|it| it["count"] == 0 && it["entry"]["required"] == true);
        let passes = Verdict::of(conclusion) == Verdict::Valid && !lacks_required;
        scratch.is_kept = !passes;
        Report {
            verdict: Verdict::of(&summary["verdict"]),
            passes,
            findings,
            text,
            path: directory.to_owned(),
            call: vec!["report".into()],
            program: program.clone(),
            scratch: Some(scratch),
        }
    }

    pub(crate) fn of_history(
        program: &Program,
        call: Vec<OsString>,
        path: &Path,
        checked: &Value,
    ) -> Report {
        let verdict = Verdict::of(&checked["verdict"]);
        let mut lines = Vec::new();
        for finding in items(&checked["findings"]) {
            lines.push(format!("{}: {}", text(&finding["checker"]), text(&finding["summary"])));
            lines.extend(
                items(&finding["anomalies"]).map(|it| format!("  {}", text(&it["because"]))),
            );
        }
        for waived in items(&checked["findings"]).flat_map(|it| items(&it["waived"])) {
            lines.push(format!(
                "Waived: {} ({})",
                text(&waived["reason"]),
                text(&waived["waiver"])
            ));
        }
        lines.extend(items(&checked["remedies"]).map(|it| text(it).to_owned()));
        Report {
            verdict,
            passes: verdict == Verdict::Valid,
            findings: checked["findings"].clone(),
            text: lines.join("\n"),
            path: path.to_owned(),
            call,
            program: program.clone(),
            scratch: None,
        }
    }

    /// Returns the verdict.
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Returns the identifiers of the anomalies, such as `stale read`, sorted and each once.
    pub fn anomalies(&self) -> Vec<&str> {
        let anomalies = items(&self.findings).flat_map(|it| items(&it["anomalies"]));
        let mut names: Vec<_> = anomalies.map(|it| text(&it["name"])).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Returns the findings of all checkers, as in `findings.json`.
    pub fn findings(&self) -> &Value {
        &self.findings
    }

    /// Whether it is valid apart from the suite's known failures, and shows the required ones.
    pub fn passes(&self) -> bool {
        self.passes
    }

    /// Returns each anomaly with its counterexample, for insta. These differ from one live run to the next.
    #[track_caller]
    pub fn snapshot(&self) -> String {
        or_panic(self.render("full"))
    }

    /// Returns the verdict and the kinds of anomalies, for insta. This is the form for live runs.
    ///
    /// Both forms *panic* if a live run is Unknown.
    #[track_caller]
    pub fn outline(&self) -> String {
        or_panic(self.render("outline"))
    }

    /// Panics with the report unless it [passes](Report::passes).
    #[track_caller]
    pub fn assert_passes(&self) {
        assert!(self.passes, "the run does not pass:\n{self}");
    }

    /// Panics with the report if the verdict is `Invalid` or `Unknown`.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.verdict == Verdict::Valid, "the verdict is {:?}:\n{self}", self.verdict);
    }

    /// Keeps the files of the run, and returns its directory, for `schism replay` and `schism shrink`.
    pub fn keep(&mut self) -> &Path {
        self.scratch.iter_mut().for_each(|it| it.is_kept = true);
        &self.path
    }

    fn render(&self, form: &str) -> Result<String, Error> {
        let is_live = self.scratch.is_some();
        if is_live && self.verdict == Verdict::Unknown {
            return Err(Error(format!("a run that is Unknown has no snapshot:\n{self}")));
        }
        let scratch = self.program.scratch()?;
        let file = scratch.path.join("snapshot");
        let mut command = self.program.command(&self.call);
        command.args(["--update-snapshot", "--snapshot-form", form, "--snapshot"]).arg(&file);
        let exit = self
            .program
            .wait_for(command.arg("--").arg(&self.path).env(CHILD_VARIABLE, "1"), &scratch)?;
        fs::read_to_string(file).map_err(|_| self.program.failure(exit.output))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
