//! Finds a script that shows the anomaly, from which operations and faults can then be removed.

use std::cmp::Reverse;

use checker::{Anomaly, History, Operation};
use itertools::Itertools as _;
use results::KeyContext;
use workloads::{Protocol, WorkloadSpec};

use super::run_script::RunScript;
use super::{COPIES, IDLE_LIMITS, Shrinker};

/// Number of short scripts that are tried.
const COUNTEREXAMPLES_MAX: usize = 6;
/// Each copy abandons its update at another moment, and few moments do harm.
const ABANDONING_COPIES: u32 = 100;

impl Shrinker<'_> {
    /// Returns the first script that shows the anomaly: the operations of a counterexample, those of its
    /// key, or all.
    pub(super) fn first_reproducing_script(
        &mut self,
        history: &History,
        anomalies: &[Anomaly],
    ) -> Option<RunScript> {
        // The keys of a template name its commands, which cannot be copied and may depend on each other.
        // An outage needs requests for as long as it lasts.
        let mut workloads =
            self.plan.suite.workloads.iter().map(|it| it.workload.without_command());
        if workloads.any(|it| matches!(it, WorkloadSpec::TestTemplate(_) | WorkloadSpec::Http(_))) {
            return None;
        }
        let script = RunScript::of(&self.plan, history);
        let first = anomalies.iter().take(COUNTEREXAMPLES_MAX);
        let scripts = first.flat_map(|it| short_scripts(&script, it, history));
        let counterexamples = scripts.take(COUNTEREXAMPLES_MAX).collect_vec();
        let starts_processes =
            matches!(self.plan.suite.cluster.target().info.protocol, Some(Protocol::Command(_)));
        if starts_processes {
            // Each copy starts its own client processes, so a single short script is far quicker to try.
            (self.copies, self.is_reliable) = (1, true);
            let limit = IDLE_LIMITS[2];
            let safest =
                counterexamples.iter().sorted_by_key(|it| Reverse(it.race_margin().min(limit)));
            let mut short = safest.take(3).map(|it| it.with_idle_limit(limit));
            if let Some(found) = short.find(|it| self.script_reproduces(it) == Some(true)) {
                return Some(found);
            }
            self.is_reliable = false;
        }
        for script in counterexamples {
            let may_need_more =
                !starts_processes && script.operations.iter().any(|it| it.is_abandoned);
            for copies in [COPIES].into_iter().chain(may_need_more.then_some(ABANDONING_COPIES)) {
                self.copies = copies;
                if self.script_reproduces(&script) == Some(true) {
                    return Some(script);
                }
            }
        }
        // Minimizing thousands of operations under the whole of a long schedule would take hours.
        if self.halved.is_some() {
            return None;
        }
        // Many operations in one script need no copies.
        self.copies = 1;
        let key = anomalies.first().and_then(|anomaly| anomaly.key.as_ref());
        let mut of_key = script.clone();
        of_key.operations.retain(|it| key.is_none_or(|key| it.key == *key));
        [of_key, script].into_iter().find(|part| self.script_reproduces(part) == Some(true))
    }
}

/// Returns the counterexample alone and with the indeterminate updates before it, the likelier one first.
fn short_scripts(script: &RunScript, anomaly: &Anomaly, history: &History) -> Vec<RunScript> {
    let context = KeyContext::of(anomaly, history);
    let suspects = context.as_ref().map_or_default(KeyContext::indeterminate_updates);
    let mut scripts = vec![
        script.only(&anomaly.witness),
        script.only(&[&anomaly.witness[..], suspects].concat()),
    ];
    if suspects.iter().any(Operation::is_abandoned) {
        scripts.reverse();
    }
    scripts.dedup();
    scripts.retain(|it| !it.operations.is_empty());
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
        let scripts =
            short_scripts(&RunScript::of(&plan, &history), &finding.anomalies[0], &history);
        let lines = scripts[0].plan(&plan, 1).script;
        assert_eq!(lines.iter().map(|it| it.abandon).collect_vec(), [false, true, false]);
    }
}
