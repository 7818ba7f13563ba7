//! Selects the anomalies that a report shows in full. The others are only counted by name.
//!
//! A report leads with the earliest anomaly, because one corruption can cause many later ones. It should then show in
//! how many *ways* a run is broken, and only then how often: eight stale reads in a row would hide a lost write behind
//! them. So the earliest anomaly of each name comes first, then the second of each name, and so on.
//!
//! Several checkers can find one anomaly, such as a stale read of a key. It is shown once, with the earliest counterexample
//! and the names of all.

use std::collections::BTreeMap;

use checker::{Anomaly, Crashes, FaultWindow, Finding};

use crate::faults::windows::active_at;

/// Largest number of anomalies that a Markdown or HTML report shows in full.
pub(crate) const ON_A_PAGE: usize = 8;

/// Largest number of anomalies that a terminal shows in full, so that the output fits one or two screens.
pub(crate) const ON_A_TERMINAL: usize = 3;

/// An anomaly, with the findings that contain it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Found<'f> {
    /// The findings that contain the anomaly, each once. Never empty.
    pub(crate) by: Vec<&'f Finding>,
    /// Its earliest occurrence, as the first of these findings that has it explains it.
    pub(crate) anomaly: &'f Anomaly,
}

/// The anomalies of a run that a report shows, and the numbers of the others.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Selection<'f> {
    /// The anomalies to show, in order.
    pub(crate) shown: Vec<Found<'f>>,
    /// The number of further anomalies for each name, in the order of their first appearance.
    pub(crate) more: Vec<(&'f str, usize)>,
}

impl<'f> Selection<'f> {
    /// Selects at most `most` anomalies from `findings`.
    pub(crate) fn of(
        findings: &'f [Finding],
        faults: &[FaultWindow],
        most: usize,
    ) -> Selection<'f> {
        let mut all = distinct(findings);
        // Of simultaneous anomalies, one that a fault may explain comes first.
        all.sort_by_cached_key(|found| {
            (found.anomaly.occurred_at(), in_force(found.anomaly, faults).next().is_none())
        });
        let mut shown = in_turn(all);
        let rest = shown.split_off(most.min(shown.len()));
        let mut more: Vec<(&str, usize)> = Vec::new();
        for Found { anomaly, .. } in rest {
            match more.iter_mut().find(|(name, _)| *name == anomaly.name) {
                Some((_, count)) => *count += 1,
                None => more.push((&anomaly.name, 1)),
            }
        }
        Selection { shown, more }
    }
}

/// Returns the faults that were in force when the last operation of the witness began.
pub(crate) fn in_force<'w>(
    anomaly: &Anomaly,
    faults: &'w [FaultWindow],
) -> impl Iterator<Item = &'w FaultWindow> {
    let shown = anomaly.witness.iter().filter(|operation| !operation.untimed);
    let shown = shown.map(|operation| operation.began).max();
    shown.into_iter().flat_map(move |time| active_at(time, faults))
}

/// Returns the number of different names among the anomalies of `findings`.
pub(crate) fn names(findings: &[Finding]) -> usize {
    let mut names: Vec<&str> =
        findings.iter().flat_map(|of| &of.anomalies).map(|each| each.name.as_str()).collect();
    names.sort_unstable();
    names.dedup();
    names.len()
}

/// Returns each anomaly once, with all findings that contain it.
fn distinct(findings: &[Finding]) -> Vec<Found<'_>> {
    let mut all: Vec<Found<'_>> = Vec::new();
    let mut places = BTreeMap::new();
    for finding in findings {
        for anomaly in &finding.anomalies {
            let place = *places.entry(identity(anomaly)).or_insert(all.len());
            let Some(known) = all.get_mut(place) else {
                all.push(Found { by: vec![finding], anomaly });
                continue;
            };
            if known.by.iter().all(|by| !std::ptr::eq(*by, finding)) {
                known.by.push(finding);
            }
            if anomaly.occurred_at() < known.anomaly.occurred_at() {
                known.anomaly = anomaly;
            }
        }
    }
    all
}

/// Returns what identifies an anomaly: its name and key. Without a key the explanation takes its place, so that crashes
/// of two nodes stay apart.
fn identity(anomaly: &Anomaly) -> (&str, Result<&str, &str>) {
    (&anomaly.name, anomaly.key.as_deref().ok_or(&anomaly.because))
}

/// Orders anomalies in rounds: the first one of each name, then the second one of each name, and so on.
fn in_turn(all: Vec<Found<'_>>) -> Vec<Found<'_>> {
    let mut counts = BTreeMap::new();
    let mut turns: Vec<(usize, Found<'_>)> = Vec::new();
    for found in all {
        // Crashes with different causes are different bugs.
        let cause = Crashes::signature(&found.anomaly.because);
        let turn = counts.entry((&found.anomaly.name, cause)).or_insert(0_usize);
        *turn += 1;
        turns.push((*turn, found));
    }
    turns.sort_by_key(|(turn, _)| *turn);
    turns.into_iter().map(|(_, found)| found).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anomaly(name: &str, key: Option<&str>, because: &str) -> Anomaly {
        Anomaly::named(name, key.map(str::to_owned), vec![], because.to_owned())
    }

    fn stale(key: &str) -> Anomaly {
        anomaly("stale read", Some(key), "")
    }

    fn finding(checker: &str, anomalies: Vec<Anomaly>) -> Finding {
        Finding {
            checker: checker.to_owned(),
            keyspace: None,
            undecided: Vec::new(),
            waived: Vec::new(),
            summary: String::new(),
            anomalies,
            levels: Vec::new(),
        }
    }

    /// Formats each shown anomaly as `name key: checkers`.
    fn told(selection: &Selection<'_>) -> Vec<String> {
        let told = |found: &Found<'_>| {
            let by: Vec<_> = found.by.iter().map(|finding| finding.checker.as_str()).collect();
            let key = found.anomaly.key.as_deref().unwrap_or("-");
            format!("{} {key}: {}", found.anomaly.name, by.join(" "))
        };
        selection.shown.iter().map(told).collect()
    }

    #[test]
    fn every_name_is_shown_before_any_is_shown_twice() {
        let findings = [
            finding("linearizability", ["a", "b", "c"].map(stale).to_vec()),
            finding("lost-writes", vec![anomaly("lost write", Some("b"), "")]),
        ];
        let selection = Selection::of(&findings, &[], 3);
        assert_eq!(
            told(&selection),
            [
                "stale read a: linearizability",
                "lost write b: lost-writes",
                "stale read b: linearizability"
            ]
        );
        assert_eq!(selection.more, [("stale read", 1)]);
        assert_eq!(names(&findings), 2);
    }

    #[test]
    fn what_two_checkers_find_is_shown_once_and_names_both() {
        let mut findings = vec![
            finding("linearizability", ["a", "a", "b"].map(stale).to_vec()),
            finding("stale-reads", ["b", "c"].map(stale).to_vec()),
        ];
        findings[1].anomalies[0].because = "told in other words".to_owned();
        let selection = Selection::of(&findings, &[], ON_A_PAGE);
        assert_eq!(
            told(&selection),
            [
                "stale read a: linearizability",
                "stale read b: linearizability stale-reads",
                "stale read c: stale-reads"
            ]
        );
        assert_eq!(selection.shown[1].anomaly.because, "");
        assert!(selection.more.is_empty());
    }

    #[test]
    fn the_earliest_anomaly_leads_whichever_checker_found_it() {
        let at = |time, anomaly| Anomaly { time: Some(time), ..anomaly };
        let findings = [
            finding("recovery", vec![anomaly("convergence timeout", None, "")]),
            finding("linearizability", vec![at(50, stale("a")), at(40, stale("b"))]),
            finding("crashes", vec![at(30, anomaly("node crash", None, "n1"))]),
            finding("stale-reads", vec![at(20, stale("a"))]),
        ];
        assert_eq!(
            told(&Selection::of(&findings, &[], ON_A_PAGE)),
            [
                "stale read a: linearizability stale-reads",
                "node crash -: crashes",
                "convergence timeout -: recovery",
                "stale read b: linearizability"
            ]
        );
    }

    #[test]
    fn two_crashes_are_two_even_without_a_key() {
        let crash = |node: &str| anomaly("node crash", None, node);
        let findings = [finding("crashes", vec![crash("n1"), crash("n2"), crash("n1")])];
        assert_eq!(Selection::of(&findings, &[], ON_A_PAGE).shown.len(), 2);
    }

    #[test]
    fn what_is_not_shown_is_counted_by_name() {
        let mut anomalies: Vec<_> = (0..9).map(|key| stale(&key.to_string())).collect();
        anomalies.push(anomaly("aborted read", Some("1"), ""));
        anomalies
            .extend([anomaly("lost write", Some("1"), ""), anomaly("lost write", Some("2"), "")]);
        let findings = [finding("all", anomalies)];
        let selection = Selection::of(&findings, &[], 2);
        assert_eq!(selection.more, [("lost write", 2), ("stale read", 8)]);
        assert_eq!(Selection::of(&findings, &[], 99).shown.len(), 12);
        assert_eq!(Selection::of(&[], &[], 3), Selection { shown: vec![], more: vec![] });
    }
}
