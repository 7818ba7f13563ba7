//! Checks that no node ended by itself.
//!
//! A panic, an abort or an unexpected exit is a violation even if no client noticed it. The nemesis
//! records one event for each crash:
//!
//! ```text
//! info crash {"node":"n2","status":"exited with code 101","cause":"…","last words":"…"}
//! ```

use crate::finding::{Anomaly, Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;
use crate::notes::{Crash, RunNote as _};

const BEFORE_STATUS: &str = " s into the run it ";
const BEFORE_CAUSE: &str = ". Cause: ";
const BEFORE_OUTPUT: &str = ". Its last output was: ";
const SOURCE_EXTENSIONS: [&str; 9] = ["c", "cc", "cpp", "h", "hpp", "go", "rs", "java", "zig"];

/// Checks that no node ended by itself.
#[derive(Clone, Copy, Debug, Default)]
pub struct Crashes;

impl Crashes {
    /// Returns the cause that the explanation of a crash names.
    pub fn cause_in(because: &str) -> Option<&str> {
        Some(because.split_once(BEFORE_OUTPUT)?.0.split_once(BEFORE_CAUSE)?.1)
    }

    /// Returns a text that is the same for crashes with the same cause, or `None` if `because` explains no crash.
    pub fn signature(because: &str) -> Option<String> {
        let (exit, output) = because.split_once(BEFORE_STATUS)?.1.split_once(BEFORE_OUTPUT)?;
        // The log may end with an error that the node survived, so the status counts too.
        let status = exit.split(|it: char| !it.is_ascii_digit()).find(|it| !it.is_empty());
        let message = match Self::cause_in(because) {
            Some(cause) => cause,
            // Only a process that ends itself has a chance to say why.
            None if exit.contains("(SIG") && !exit.contains("(SIGABRT)") => "",
            None => output.rsplit(" / ").next().unwrap_or(output),
        };
        Some(status.into_iter().chain(constant_words(message)).collect::<Vec<_>>().join(" "))
    }

    /// Returns when the crash happened that `anomaly` reports, in nanoseconds since the run began.
    pub fn time_of(history: &History, anomaly: &Anomaly) -> Option<u64> {
        let crashes: Vec<_> = crashes(history).filter(|(_, it)| it.name == anomaly.name).collect();
        // A stored anomaly may be worded by another release, which matters only if there is a choice.
        crashes.iter().find(|(_, it)| crashes.len() == 1 || it == anomaly).map(|(time, _)| *time)
    }
}

impl Checker for Crashes {
    fn name(&self) -> &'static str {
        "crashes"
    }

    fn check(&self, history: &History) -> Finding {
        let anomalies: Vec<Anomaly> = crashes(history).map(|(_, it)| it).collect();
        let (verdict, summary) = match anomalies.len() {
            0 => (Verdict::Valid, "no node exited unexpectedly".to_owned()),
            crashed => {
                (Verdict::Invalid, format!("{} exited unexpectedly", count(crashed, "node")))
            }
        };
        Finding::new(self.name(), verdict, summary).with_anomalies(anomalies)
    }
}

/// Returns the time and the anomaly of each crash.
fn crashes(history: &History) -> impl Iterator<Item = (u64, Anomaly)> {
    history
        .nemesis()
        .iter()
        .filter_map(|it| Some((it.time, anomaly(&Crash::from_event(it)?, it.time))))
}

fn anomaly(crash: &Crash, time: u64) -> Anomaly {
    let cause = crash.cause.as_ref().map(|it| BEFORE_CAUSE.to_owned() + it.trim_end_matches('.'));
    let because = format!(
        "Node {} stopped unexpectedly: {:.3}{BEFORE_STATUS}{}{}{BEFORE_OUTPUT}{}",
        crash.node,
        time as f64 / 1e9,
        crash.status,
        cause.unwrap_or_default(),
        crash.last_output,
    );
    Anomaly {
        name: "node crash".to_owned(),
        key: None,
        witness: Vec::new(),
        because,
        cycle: Vec::new(),
    }
}

/// Returns the words of `message` without directories, and without numbers other than lines of source code.
fn constant_words(message: &str) -> impl Iterator<Item = &str> {
    let words = message.split(|it: char| !it.is_alphanumeric() && !"_.:/-".contains(it));
    let mut previous = "";
    words.filter_map(|it| it.rsplit('/').next()).filter(|it| !it.is_empty()).filter(move |word| {
        let extension = word.split_once(':').and_then(|it| it.0.rsplit_once('.'));
        let is_location = extension.is_some_and(|it| SOURCE_EXTENSIONS.contains(&it.1));
        let is_python_line = previous == "line" && message.contains(&format!("\", line {word},"));
        previous = *word;
        is_location || is_python_line || !word.contains(|it: char| it.is_ascii_digit())
    })
}
