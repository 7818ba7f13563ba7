//! The first step of shrinking a failed run: finds a *script* that reproduces its anomaly. A script is a fixed list of
//! timed operations and faults. To make a race likelier, several *copies* of it may run at once, each on its own keys.

use std::cmp::Reverse;
use std::time::Duration;

use checker::{Anomaly, History, Operation};
use itertools::Itertools as _;
use results::KeyContext;
use workloads::{Protocol, WorkloadSpec};

use super::run_script::RunScript;
use super::{SCRIPT_COPIES, Shrinker};

const COUNTEREXAMPLES_MAX: usize = 6;
/// The longest idle period that is kept in a script that runs without copies.
const IDLE_MAX: Duration = Duration::from_millis(300);
/// A client may *abandon* an update by disconnecting during it. That rarely triggers a bug, so it needs more copies.
const ABANDONING_COPIES: u32 = 100;

impl Shrinker<'_> {
    /// Returns the first script that reproduces the anomaly. It tries each counterexample (the few operations that show
    /// an anomaly), then all operations on the anomaly's key, then the whole history.
    pub(super) fn first_reproducing_script(
        &mut self,
        history: &History,
        anomalies: &[Anomaly],
    ) -> Option<RunScript> {
        // Two kinds of workload cannot be scripted. A test template runs user programs, which cannot be copied and may
        // depend on each other. An HTTP workload must keep sending to detect an outage, but a script runs out.
        let entries = self.plan.suite.workloads.iter();
        let mut specs = entries.map(|entry| entry.workload.without_check_command()); // Unwraps each to its own variant.
        if specs.any(|spec| matches!(spec, WorkloadSpec::TestTemplate(_) | WorkloadSpec::Http(_))) {
            return None;
        }
        let script = RunScript::from_history(&self.plan, history);
        let first_anomalies = anomalies.iter().take(COUNTEREXAMPLES_MAX);
        let scripts = first_anomalies.flat_map(|anomaly| short_scripts(&script, anomaly, history));
        let counterexamples = scripts.take(COUNTEREXAMPLES_MAX).collect_vec();
        let clients_are_processes =
            matches!(self.plan.suite.cluster.target().info.protocol, Some(Protocol::Command(_)));
        if clients_are_processes {
            // Copies are expensive here, so first try three scripts without copies, which must fail in all their runs
            // instead of most. We prefer those whose operations are far from any fault: they depend least on timing.
            (self.copies, self.requires_all_runs) = (1, true);
            let least_racy = counterexamples
                .iter()
                .sorted_by_key(|script| Reverse(script.min_distance_to_fault().min(IDLE_MAX)));
            let mut short = least_racy.take(3).map(|script| script.with_idle_limit(IDLE_MAX));
            if let Some(found) = short.find(|script| self.script_reproduces(script) == Some(true)) {
                return Some(found);
            }
            self.requires_all_runs = false;
        }
        for script in counterexamples {
            let abandons_updates =
                !clients_are_processes && script.operations.iter().any(|op| op.is_abandoned);
            let more_copies = abandons_updates.then_some(ABANDONING_COPIES); // Tried after the usual number.
            for copies in [SCRIPT_COPIES].into_iter().chain(more_copies) {
                self.copies = copies;
                if self.script_reproduces(&script) == Some(true) {
                    return Some(script);
                }
            }
        }
        // Only a long run has a `halved_plan`: an excerpt with fewer faults that still fails. The caller settles for
        // that plan, because minimizing the run's thousands of operations would take hours.
        if self.halved_plan.is_some() {
            return None;
        }
        // The remaining scripts have enough operations to hit a race without copies.
        self.copies = 1;
        let key = anomalies.first().and_then(|anomaly| anomaly.key.as_ref());
        let mut same_key = script.clone();
        same_key.operations.retain(|op| key.is_none_or(|key| op.key == *key));
        [same_key, script].into_iter().find(|part| self.script_reproduces(part) == Some(true))
    }
}

/// Returns the counterexample as two scripts: alone, and with the earlier updates of unknown outcome. The one that is
/// likelier to reproduce the anomaly comes first.
fn short_scripts(script: &RunScript, anomaly: &Anomaly, history: &History) -> Vec<RunScript> {
    let context = KeyContext::of(anomaly, history);
    let unknown_updates = context.as_ref().map_or_default(KeyContext::indeterminate_updates);
    // The field `witness` holds the anomaly's counterexample.
    let extended = [&anomaly.witness[..], unknown_updates].concat();
    let mut scripts = vec![script.restricted_to(&anomaly.witness), script.restricted_to(&extended)];
    if unknown_updates.iter().any(Operation::is_abandoned) {
        scripts.reverse();
    }
    scripts.dedup();
    scripts.retain(|script| !script.operations.is_empty());
    scripts
}

#[cfg(test)]
mod tests {
    use checker::{Checker as _, StaleReads};
    use plan::Plan;
    use plan::suite::{EmbeddedSuite, Suite};
    use serde_json::json;

    use super::*;

    #[test]
    fn the_first_script_has_the_abandoned_write_that_the_counterexample_omits() {
        let operations = [
            ("write", Some(1), "ok"),
            ("read", Some(1), "ok"),
            ("write", Some(2), "info"),
            ("read", None, "ok"),
        ];
        let mut lines = Vec::new();
        for (process, (f, value, outcome)) in operations.into_iter().enumerate() {
            for kind in ["invoke", outcome] {
                let error = (kind == "info").then_some(Operation::ABANDONED);
                let time = lines.len();
                lines.push(json!({
                    "time": time, "process": process, "type": kind, "f": f,
                    "key": "register:1", "value": value, "node": "n1", "error": error,
                }));
            }
        }
        let history = History::parse(lines.iter().join("\n").as_bytes()).unwrap();
        let finding = StaleReads::new("register").check(&history);
        let text = EmbeddedSuite::named("minio-abandoned-put").unwrap().text;
        let plan = Plan::resolve(Suite::parse("suite", text).unwrap(), 1);
        let scripts = short_scripts(
            &RunScript::from_history(&plan, &history),
            &finding.anomalies[0],
            &history,
        );
        let lines = scripts[0].to_plan(&plan, 1).script;
        assert_eq!(lines.iter().map(|it| it.abandon).collect_vec(), [false, true, false]);
    }
}
