//! Checks that no node ended by itself.
//!
//! A panic, an abort or an unexpected exit is a violation even if no client noticed it. The nemesis
//! records one event for each crash:
//!
//! ```text
//! info crash {"node":"n2","status":"exited with code 101","last words":"…"}
//! ```

use crate::event::{Function, Note, Process, Value};
use crate::finding::{Anomaly, Checker, Finding, Verdict};
use crate::histories::prose::count;
use crate::history::History;

/// Checks that no node ended by itself.
#[derive(Clone, Copy, Debug, Default)]
pub struct Crashes;

impl Checker for Crashes {
    fn name(&self) -> &'static str {
        "crashes"
    }

    fn check(&self, history: &History) -> Finding {
        let anomalies: Vec<Anomaly> = crashes(history).map(anomaly).collect();
        let (verdict, summary) = match anomalies.len() {
            0 => (Verdict::Valid, "no node exited unexpectedly".to_owned()),
            crashed => {
                (Verdict::Invalid, format!("{} exited unexpectedly", count(crashed, "node")))
            }
        };
        Finding::new(self.name(), verdict, summary).with_anomalies(anomalies)
    }
}

/// Returns the nemesis's note on each crash, with its time in nanoseconds since the run began.
fn crashes(history: &History) -> impl Iterator<Item = (&Note, u64)> {
    history.nemesis().iter().filter_map(|event| match (&event.process, &event.f, &event.value) {
        (Process::Nemesis, Function::Other(f), Value::Note(note)) if f == "crash" => {
            Some((note, event.time))
        }
        _ => None,
    })
}

fn anomaly((note, time): (&Note, u64)) -> Anomaly {
    let said = |name: &str| note.get(name).and_then(|value| value.as_str()).unwrap_or("unknown");
    let because = format!(
        "Node {} stopped unexpectedly: {:.3} s into the run it {}. Its last output was: {}",
        said("node"),
        time as f64 / 1e9,
        said("status"),
        said("last words"),
    );
    Anomaly {
        name: "node crash".to_owned(),
        key: None,
        witness: Vec::new(),
        because,
        cycle: Vec::new(),
    }
}
