//! The sentences that name the anomalies of a verdict, and the faults that were active.

use checker::{Anomaly, FaultWindow, Finding, Verdict};
use itertools::Itertools as _;

use super::anomalies::{self, ON_A_TERMINAL, Selection};
use super::context::KeyContext;
use crate::text::quantity;
use crate::text::wording::{anomaly, description, enumerate};

/// Largest number of anomalies that the first sentence of a report names.
const NAMES_SHOWN: usize = 3;

/// Says after a space where the update of one of the first anomalies is missing, if that is known.
pub(crate) fn extent(
    findings: &[Finding],
    faults: &[FaultWindow],
    contexts: &[KeyContext],
) -> String {
    let shown = Selection::of(findings, faults, ON_A_TERMINAL).shown;
    let contexts = shown.iter().filter_map(|it| KeyContext::find(contexts, it.anomaly));
    let worst_first =
        contexts.sorted_by_key(|it| !it.is_gone_everywhere()).find_map(KeyContext::headline);
    worst_first.map_or_default(|it| format!(" {it}"))
}

/// Returns a sentence that explains the verdict. If it is invalid, the sentence names the first anomalies.
pub(crate) fn meaning(verdict: Verdict, findings: &[Finding], faults: &[FaultWindow]) -> String {
    match (verdict, broken(findings, faults)) {
        (Verdict::Valid, _)
            if let Some(http) = findings.iter().find(|it| it.checker == "http-recovery") =>
        {
            format!("The HTTP check covers recovery only: {}.", http.summary)
        }
        (Verdict::Valid, _) if findings.iter().any(Finding::is_waived) => {
            "No violation was found, and every gap is waived.".to_owned()
        }
        (Verdict::Valid, _) => "All checked properties hold.".to_owned(),
        (Verdict::Unknown, _) => {
            "No violation was found, but not everything could be checked.".to_owned()
        }
        (Verdict::Invalid, None) => "A property was violated.".to_owned(),
        (Verdict::Invalid, Some(names)) => format!("A property was violated: {names}."),
    }
}

/// Lists the anomalies: `stale read of register:7, lost acknowledged write of register:6 and 8 more`.
fn broken(findings: &[Finding], faults: &[FaultWindow]) -> Option<String> {
    let all = Selection::of(findings, faults, usize::MAX).shown;
    let named = anomalies::names(findings).min(NAMES_SHOWN);
    let mut parts: Vec<_> = all.iter().take(named).map(|found| anomaly(found.anomaly)).collect();
    if all.len() > named {
        parts.push(format!("{} more", quantity::count((all.len() - named) as u64)));
    }
    (!parts.is_empty()).then(|| enumerate(&parts))
}

/// Returns the explanation of an anomaly, with the faults that were active when its last operation began.
pub(crate) fn because(anomaly: &Anomaly, faults: &[FaultWindow]) -> String {
    let named = |fault: &FaultWindow| {
        format!("fault {} ({} {})", fault.name(), fault.kind, description(fault))
    };
    let named: Vec<_> = anomalies::in_force(anomaly, faults).map(named).collect();
    match &named[..] {
        [] => anomaly.because.clone(),
        _ => format!("{} Active at that time: {}.", anomaly.because, enumerate(&named)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::wording::checkers;

    #[test]
    fn the_first_sentence_names_every_way_in_which_a_run_is_broken() {
        let anomaly = |name: &str, key: &str| {
            Anomaly::named(name, Some(key.to_owned()), vec![], String::new())
        };
        let finding = |checker: &str, keyspace: Option<&str>, anomalies| Finding {
            checker: checker.to_owned(),
            keyspace: keyspace.map(str::to_owned),
            undecided: Vec::new(),
            waived: Vec::new(),
            summary: String::new(),
            anomalies,
            levels: Vec::new(),
        };
        let stale = vec![anomaly("stale read", "r:1"), anomaly("stale read", "r:2")];
        let findings = [
            finding("linearizability", Some("r"), stale.clone()),
            finding("stale-reads", Some("r"), stale),
            finding("lost-writes", None, vec![anomaly("lost write", "r:2")]),
        ];
        let told = |of| meaning(Verdict::Invalid, &findings[of], &[]);
        assert_eq!(
            told(0..3),
            "A property was violated: stale read of r:1, lost write of r:2 and 1 more."
        );
        assert_eq!(told(0..1), "A property was violated: stale read of r:1 and 1 more.");
        assert_eq!(told(2..3), "A property was violated: lost write of r:2.");
        assert_eq!(told(0..0), "A property was violated.");
        let [a, b, c] = &findings;
        assert_eq!(checkers(&[a, b]), "linearizability and stale-reads (r)");
        assert_eq!(checkers(&[a, c]), "linearizability (r) and lost-writes");
    }
}
