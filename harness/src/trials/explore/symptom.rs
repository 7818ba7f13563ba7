//! What a failing run shows, without what differs from run to run: keys, nodes, times and counts.

use std::sync::LazyLock;

use checker::{Anomaly, Finding, Verdict};
use itertools::Itertools as _;
use regex_lite::Regex;
use xxhash_rust::xxh3::xxh3_64;

use crate::trials::Kind;

/// One way in which a run has failed.
pub(super) struct Symptom {
    pub(super) kind: Kind,
    /// The same for all runs that fail in this way.
    pub(super) fingerprint: String,
    pub(super) because: String,
}

/// Returns the symptoms of a run on the servers `target`. A crash comes first, because it explains the others.
pub(super) fn symptoms(target: &str, findings: &[Finding]) -> Vec<Symptom> {
    let invalid = findings.iter().filter(|finding| finding.verdict == Verdict::Invalid);
    let all = invalid.sorted_by_key(|finding| finding.checker != "crashes").flat_map(|finding| {
        finding.anomalies.iter().map(|anomaly| {
            let kind = Kind { checker: finding.checker.clone(), anomaly: anomaly.name.clone() };
            let fingerprint = fingerprint(&format!("{target} {kind} {}", detail(anomaly)));
            Symptom { kind, fingerprint, because: anomaly.because.clone() }
        })
    });
    all.unique_by(|symptom| symptom.fingerprint.clone()).collect()
}

/// Returns what tells anomalies of one name apart. Those without a key have only their words: of a crash, the place of
/// the panic, or else the last line of the log.
fn detail(anomaly: &Anomaly) -> &str {
    let lines = || anomaly.because.rsplit(" / ").filter(|_| anomaly.key.is_none());
    lines().find(|line| line.contains("panic")).or_else(|| lines().next()).unwrap_or_default()
}

/// Returns a hash of `text` that ignores all words with a digit.
pub(super) fn fingerprint(text: &str) -> String {
    static NUMBERED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"[^\s:]*\d[^\s:]*").expect("the pattern is constant"));
    format!("{:08x}", xxh3_64(NUMBERED.replace_all(text, "").as_bytes()) >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(key: Option<&str>, because: &str) -> String {
        let anomaly = Anomaly {
            name: "a".into(),
            key: key.map(Into::into),
            witness: Vec::new(),
            because: because.into(),
        };
        let finding = Finding {
            checker: "c".into(),
            keyspace: None,
            verdict: Verdict::Invalid,
            summary: String::new(),
            anomalies: vec![anomaly],
        };
        symptoms("etcd", &[finding]).remove(0).fingerprint
    }

    #[test]
    fn keys_nodes_and_counts_do_not_change_a_fingerprint_but_the_cause_does() {
        assert_eq!(of(Some("a:1"), "it read nil"), of(Some("b:2"), "it read 4"));
        assert_eq!(of(None, "n1 has 3 hints"), of(None, "n2 has 40 hints"));
        assert_ne!(of(None, "n1 has 3 hints"), of(None, "n1 believes 3 nodes down"));
        let crash =
            |before, file| of(None, &format!("{before} / panicked at src/{file}.rs:7:1 / note"));
        assert_eq!(crash("serving", "log"), crash("caught up", "log"));
        assert_ne!(crash("serving", "log"), crash("serving", "ring"));
    }
}
