//! Describes the replication settings of each keyspace (a key prefix) in one line, for the header of a report: its
//! conflict policy, its number of replicas N, and how many of them must answer a read (R) and a write (W).

use std::collections::BTreeMap;

use itertools::Itertools as _;
use plan::{Plan, configuration};
use store::Level;
use store::config::overlap;

/// Returns the line for each keyspace. If faults reconfigure a keyspace, its line lists all its settings in order.
pub(super) fn describe_keyspaces(plan: &Plan) -> BTreeMap<String, String> {
    let timeline = configuration::sequence(&plan.suite, &plan.faults).unwrap_or_default();
    let describe = |name: &String| {
        let settings = timeline.iter().filter_map(|(_, configuration)| {
            let keyspace = configuration.keyspaces.get(name)?;
            Some(describe_keyspace(keyspace, &configuration.replicas_per_datacentre(keyspace.n)))
        });
        settings.dedup().join(", then ")
    };
    plan.suite.cluster.keyspaces.keys().map(|name| (name.clone(), describe(name))).collect()
}

/// Describes a keyspace, omitting options that have their default. `replicas` has its replica count per data centre.
fn describe_keyspace(keyspace: &store::Keyspace, replicas: &[usize]) -> String {
    let store::Keyspace { policy, n, r, w, quorum, .. } = keyspace;
    let store::Keyspace { causality, vector_limit, max_siblings, .. } = keyspace;
    let options = [
        (!quorum.is_default()).then(|| format!(" quorum={quorum}")),
        (!causality.is_default()).then(|| format!(" causality={causality}")),
        vector_limit.map(|limit| format!(" vector-limit={limit}")),
        max_siblings.map(|limit| format!(" max-siblings={limit}")),
    ];
    let per_centre = match replicas.len() {
        0 | 1 => String::new(),
        count => format!(" in each of {count} data centres"),
    };
    let warning = overlap_warning(*r, *w, replicas);
    format!("{policy} N={n}{per_centre} R={r} W={w}{}{warning}", options.iter().flatten().join(""))
}

/// Returns a warning that reads may be stale if read and write quorums need not overlap, and otherwise "".
fn overlap_warning(r: Level, w: Level, replicas: &[usize]) -> &'static str {
    let is_single_centre = replicas.len() < 2;
    // With local levels such as `LOCAL_QUORUM`, quorums overlap only if the read and the write use one data centre.
    match overlap((r, replicas), (w, replicas)) {
        true if is_single_centre || !(r.is_local() && w.is_local()) => "",
        true => ", and a read may miss what was written in another data centre",
        false if is_single_centre => ", and R + W ≤ N: a read may miss acknowledged writes",
        false => ", and quorums need not overlap: a read may miss acknowledged writes",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_settings_are_not_listed() {
        let line = |settings: &str| {
            let settings = format!("{{policy: siblings, n: 3, r: 2, w: 2{settings}}}");
            describe_keyspace(&serde_yaml::from_str(&settings).expect("valid"), &[3])
        };
        assert_eq!(line(""), "siblings N=3 R=2 W=2");
        assert_eq!(
            line(", causality: server-vector, vector-limit: 9, max-siblings: 5"),
            "siblings N=3 R=2 W=2 causality=server-vector vector-limit=9 max-siblings=5"
        );
    }

    #[test]
    fn a_keyspace_says_which_writes_its_reads_may_miss() {
        let missed = |levels: &str, replicas: &[usize]| {
            let settings = format!("{{policy: register, n: 2, {levels}}}");
            let line =
                describe_keyspace(&serde_yaml::from_str(&settings).expect("valid"), replicas);
            line.split_once(", and ").map_or_default(|(_, missed)| missed.to_owned())
        };
        let three = &[2, 2, 2];
        assert_eq!(missed("r: QUORUM, w: QUORUM", three), "");
        assert_eq!(missed("r: EACH_QUORUM, w: LOCAL_QUORUM", three), "");
        let elsewhere = "a read may miss what was written in another data centre";
        assert_eq!(missed("r: LOCAL_QUORUM, w: LOCAL_QUORUM", three), elsewhere);
        let any = "quorums need not overlap: a read may miss acknowledged writes";
        assert_eq!(missed("r: 2, w: 2", three), any);
        assert_eq!(missed("r: LOCAL_ONE, w: LOCAL_ONE", three), any);
        assert_eq!(missed("r: 1, w: 1", &[2]), "R + W ≤ N: a read may miss acknowledged writes");
        assert_eq!(missed("r: LOCAL_ONE, w: ALL", &[2]), "");
    }
}
