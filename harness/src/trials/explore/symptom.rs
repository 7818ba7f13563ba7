//! What a failing run shows, without what differs from run to run: keys, nodes, times and counts.

use std::sync::LazyLock;

use checker::{Anomaly, Crashes, Finding, Verdict};
use itertools::Itertools as _;
use regex_lite::Regex;
use results::explore::Bug;
use xxhash_rust::xxh3::xxh3_64;

use crate::trials::Kind;

/// One way in which a run has failed.
pub(super) struct Symptom {
    pub(super) kind: Kind,
    /// The same for all runs that fail in this way.
    pub(super) fingerprint: String,
    /// Whether it is a new bug even beside a known symptom.
    is_distinct: bool,
    is_crash: bool,
    pub(super) because: String,
}

/// Returns the symptoms of a run on the servers `target`. A crash comes first, because it explains the others.
pub(super) fn symptoms(target: &str, findings: &[Finding]) -> Vec<Symptom> {
    let invalid = findings.iter().filter(|finding| finding.verdict == Verdict::Invalid);
    // A crashed node is not restarted, so the cluster cannot recover.
    let has_crash = invalid.clone().any(|finding| finding.checker == "crashes");
    let invalid = invalid.filter(|finding| !has_crash || finding.checker != "recovery");
    let all = invalid.sorted_by_key(|finding| finding.checker != "crashes").flat_map(|finding| {
        finding.anomalies.iter().map(|anomaly| {
            let kind = Kind { checker: finding.checker.clone(), anomaly: anomaly.name.clone() };
            let name = format!("{target} {} ({})", kind.anomaly, kind.checker);
            let cause = cause(anomaly);
            let crash = Crashes::signature(&anomaly.because);
            let fingerprint = match &crash {
                Some(signature) => hash(&format!("{name} {signature}")),
                None => fingerprint(&format!("{name} {}", cause.unwrap_or_default())),
            };
            Symptom {
                kind,
                fingerprint,
                is_distinct: cause.is_some() || !target.is_empty(),
                is_crash: crash.is_some(),
                because: anomaly.because.clone(),
            }
        })
    });
    all.unique_by(|symptom| symptom.fingerprint.clone()).collect()
}

/// Returns the index of the bug that a run with these symptoms counts as, or else the symptom of a new bug.
///
/// One cause breaks many promises, so one known symptom suffices. But a cause that was not seen before is always new.
/// So is any new symptom of an external target, whose known bugs stay unfixed and appear in many runs.
pub(super) fn recognise<'s>(symptoms: &'s [Symptom], bugs: &[Bug]) -> Result<usize, &'s Symptom> {
    let known = |it: &Symptom| {
        // Two crashes are two bugs, even if they first occurred in one run.
        bugs.iter().position(|bug| {
            bug.fingerprint == it.fingerprint
                || !it.is_crash && bug.symptoms.contains_key(&it.fingerprint)
        })
    };
    let index = symptoms.iter().find_map(known).ok_or(&symptoms[0])?;
    symptoms.iter().find(|it| it.is_distinct && known(it).is_none()).map_or(Ok(index), Err)
}

/// Returns the cause that an anomaly without a key or operations names. Of a quoted log, only the last line counts.
fn cause(anomaly: &Anomaly) -> Option<&str> {
    let text = (anomaly.key.is_none() && anomaly.witness.is_empty()).then_some(&anomaly.because)?;
    Some(&text[text.rfind(" / ").unwrap_or(0)..])
}

/// Returns a hash of `text` that ignores all words with a digit.
pub(super) fn fingerprint(text: &str) -> String {
    static NUMBERED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\w*\d\w*").expect("the pattern is constant"));
    hash(&NUMBERED.replace_all(text, ""))
}

fn hash(text: &str) -> String {
    format!("{:08x}", xxh3_64(text.as_bytes()) >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(checker: &str, key: Option<&str>, because: &str) -> Finding {
        let anomaly = Anomaly {
            name: "a".into(),
            key: key.map(Into::into),
            witness: Vec::new(),
            because: because.into(),
            cycle: Vec::new(),
        };
        Finding {
            checker: checker.into(),
            keyspace: None,
            verdict: Verdict::Invalid,
            summary: String::new(),
            anomalies: vec![anomaly],
            levels: Vec::new(),
        }
    }

    fn symptom(key: Option<&str>, because: &str) -> Symptom {
        symptoms("etcd", &[finding("c", key, because)]).remove(0)
    }

    fn crash(cause: &str, output: &str) -> Symptom {
        symptom(
            None,
            &format!("1 s into the run it ended. Cause: {cause}. Its last output was: {output}"),
        )
    }

    #[test]
    fn a_failed_recovery_is_a_symptom_only_without_a_crash() {
        let findings = ["recovery", "crashes"].map(|it| finding(it, None, "n1 is down"));
        let checkers =
            |findings| symptoms("etcd", findings).into_iter().map(|it| it.kind.checker).join(" ");
        assert_eq!(checkers(&findings[..1]), "recovery");
        assert_eq!(checkers(&findings[..]), "crashes");
    }

    #[test]
    fn keys_nodes_and_counts_do_not_change_a_fingerprint_but_the_cause_does() {
        let of = |key, because: &str| symptom(key, because).fingerprint;
        assert_eq!(of(Some("a:1"), "it read nil"), of(Some("b:2"), "it read 4"));
        assert_eq!(of(None, "n1 has 3 hints"), of(None, "n2 has 40 hints"));
        assert_ne!(of(None, "n1 has 3 hints"), of(None, "n1 believes 3 nodes down"));
        assert_eq!(crash("log.rs:7", "serving").fingerprint, crash("log.rs:7", "idle").fingerprint);
        assert_ne!(crash("log.rs:7", "idle").fingerprint, crash("log.rs:9", "idle").fingerprint);
    }

    #[test]
    fn a_new_crash_is_not_hidden_by_a_known_symptom() {
        let stale = || symptom(Some("a:1"), "stale");
        let crash = |message| crash(message, message);
        let symptoms = [stale(), crash("no room"), crash("out of order")]
            .map(|it| (it.fingerprint, String::new()))
            .into();
        let bugs = [Bug { fingerprint: crash("no room").fingerprint, symptoms, ..Bug::default() }];
        assert_eq!(recognise(&[crash("no room"), stale()], &bugs).ok(), Some(0));
        let both = [stale(), crash("out of order")];
        assert!(recognise(&both, &bugs).unwrap_err().because.ends_with("out of order"));
    }
}
