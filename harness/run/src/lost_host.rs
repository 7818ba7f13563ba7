//! Truncates the history of a run that lost a remote host, at the last moment when all hosts still worked. Losing a
//! host is an unplanned fault that never heals, so anomalies after it need not be bugs. Anomalies before it are still
//! real, so the truncated history is checked as if the run had been interrupted at that moment.

use std::fs::OpenOptions;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use checker::Event;
use checker::notes::{Assertions, Crash, ElectionTimeout, RunNote as _, Starved};
use cluster::hosts::Agent;

use crate::progress::ProgressDisplay;

/// A host that shuts down may stop its node up to this long before it stops answering the harness's heartbeats.
const SHUTDOWN_DURATION_MAX: Duration = Duration::from_secs(1);

const UNTRUNCATED_FILE: &str = "history-untruncated.jsonl";

/// Closes and truncates the history of a failed run. `agents` has one entry per remote host, so none for a local run.
pub(super) fn truncate_history(agents: &[Agent], progress: &ProgressDisplay) -> Result<()> {
    let Some(cutoff) = agents.iter().filter_map(Agent::worked_until).min() else {
        return Ok(());
    };
    let Some(recorder) = progress.recorder() else { return Ok(()) }; // The display holds the history's writer.
    progress.finish_history();
    let failure = HostFailure {
        worked_until: cutoff.saturating_duration_since(recorder.clock().started_at().into_std()),
        longest_delay: agents.iter().map(Agent::take_longest_delay).max().unwrap_or_default(),
    };
    let path = recorder.path();
    failure.truncate(path).with_context(|| format!("failed to truncate {}", path.display()))
}

#[derive(Clone, Copy, Debug)]
struct HostFailure {
    /// The last time at which all hosts worked, since the start of the history.
    worked_until: Duration,
    /// The longest time by which a host answered a heartbeat late.
    longest_delay: Duration,
}

impl HostFailure {
    /// Cuts the file at the first event that the host's failure may have caused. *Requires* that no writer is active.
    fn truncate(self, history: &Path) -> io::Result<()> {
        std::fs::copy(history, history.with_file_name(UNTRUNCATED_FILE))?;
        let mut file = OpenOptions::new().read(true).append(true).open(history)?;
        let (mut kept_bytes, mut is_past_cut, mut summaries) = (0, false, Vec::new());
        for line in BufReader::new(&file).lines() {
            let line = line?;
            let event = serde_json::from_str(&line)?;
            is_past_cut |= self.may_have_caused(&event);
            if is_past_cut {
                summaries.extend(self.as_summary_note(event));
            } else {
                kept_bytes += line.len() as u64 + 1; // One more for the newline.
            }
        }
        file.set_len(kept_bytes)?;
        summaries.iter().try_for_each(|note| writeln!(file, "{}", serde_json::to_string(note)?))
    }

    fn may_have_caused(self, event: &Event) -> bool {
        // A node's crash shortly before the host went silent may have been part of the host's shutdown.
        let margin = Crash::from_event(event).map_or(Duration::ZERO, |_| SHUTDOWN_DURATION_MAX);
        Duration::from_nanos(event.time) + margin > self.worked_until
    }

    /// Returns `event` if it is a final *note* (an event by the harness) about the whole run. Those survive truncation.
    fn as_summary_note(self, event: Event) -> Option<Event> {
        // `Starved` reports how slow the test machines were. Its `latest_host_ms` is the longest heartbeat delay.
        if let Some(mut note) = Starved::from_event(&event) {
            let delay_ms = u64::try_from(self.longest_delay.as_millis()).ok();
            note.latest_host_ms = note.latest_host_ms.max(delay_ms);
            return Some(note.to_event(event.time));
        }
        let is_summary = ElectionTimeout::from_event(&event).is_some()
            || Assertions::from_event(&event).is_some();
        is_summary.then_some(event)
    }
}

#[cfg(test)]
mod tests {
    use checker::{Budget, Verdict};
    use plan::Plan;
    use plan::suite::{EmbeddedSuite, Suite};

    use super::*;
    use crate::checking::derive_findings;
    use crate::history::notes::read_history;

    const HISTORY: &str = r#"{"time":1,"process":"nemesis","type":"info","f":"phase","value":{"phase":"faults"}}
{"time":1000000000,"process":0,"type":"invoke","f":"write","key":"register:0","value":1,"node":"n1"}
{"time":1100000000,"process":0,"type":"ok","f":"write","key":"register:0","value":1,"node":"n1"}
{"time":2000000000,"process":1,"type":"invoke","f":"read","key":"register:0","value":null,"node":"n2"}
{"time":2100000000,"process":1,"type":"ok","f":"read","key":"register:0","value":null,"node":"n2"}
{"time":5000000000,"process":"nemesis","type":"info","f":"crash","value":{"node":"n3","status":"SIGTERM"}}
{"time":8000000000,"process":"nemesis","type":"info","f":"quiesce","value":{"quiescent":false}}
{"time":9000000000,"process":"nemesis","type":"info","f":"starved","value":{}}
"#;

    #[test]
    fn only_violations_from_before_the_loss_of_a_host_remain() {
        let mut suite =
            Suite::parse("s", EmbeddedSuite::named("stale-reads").unwrap().text).unwrap();
        suite.must_recover = true;
        let plan = Plan::resolve(suite, 1);
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("history.jsonl");
        for (until_ms, expected) in [
            (2050, &[][..]),
            (5500, &["linearizability", "stale-reads"]),
            (7000, &["linearizability", "stale-reads", "crashes"]),
            (8500, &["linearizability", "stale-reads", "crashes", "recovery"]),
        ] {
            std::fs::write(&file, HISTORY).unwrap();
            let [worked_until, longest_delay] = [until_ms, 700].map(Duration::from_millis);
            HostFailure { worked_until, longest_delay }.truncate(&file).unwrap();
            assert_eq!(
                std::fs::read_to_string(file.with_file_name(UNTRUNCATED_FILE)).unwrap(),
                HISTORY
            );
            let history = read_history(&file).unwrap();
            let findings = derive_findings(&plan, &history, &Budget::default());
            let violated = findings.iter().filter(|it| it.verdict() == Verdict::Invalid);
            let checkers: Vec<_> = violated.map(|it| &it.checker).collect();
            assert_eq!(checkers, expected, "{until_ms} ms");
            assert_eq!(history.notes_of::<Starved>().next().unwrap().latest_host_ms, Some(700));
        }
    }
}
