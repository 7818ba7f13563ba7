//! Unites the results of explorations that ran side by side.

use std::cmp::Reverse;

use itertools::Itertools as _;

use super::{Bug, BugSymptom, Counts, Exploration};

impl Exploration {
    /// Adds the runs of `other`, apart from its bugs.
    pub fn add_runs(&mut self, other: &Exploration) {
        self.duration_ms += other.duration_ms;
        self.valid += other.valid;
        self.errors += other.errors;
        self.operations += other.operations;
        self.known_runs += other.known_runs;
        self.scope.merge(&other.scope);
        self.coverage.merge(other.coverage.clone());
        add_counts(&mut self.overlaps, &other.overlaps);
        add_counts(&mut self.choices, &other.choices);
        self.add_known(other.known.as_ref());
        for added in &other.undecided {
            match self.undecided.iter_mut().find(|it| it.directory == added.directory) {
                Some(own) => own.runs += added.runs,
                None => self.undecided.push(added.clone()),
            }
        }
    }
}

fn add_counts(counts: &mut Counts, added: &Counts) {
    for (first, row) in added {
        let own = counts.entry(first.clone()).or_default();
        for (second, count) in row {
            *own.entry(second.clone()).or_default() += count;
        }
    }
}

impl Bug {
    /// Groups the bugs of several `parts`, in any order, as one exploration would have. Each report of a bug comes with
    /// the place of its files, if it has any. Returns the report of each group that was followed up furthest.
    ///
    /// The result has at least as many bugs as any part. *Requires* a `first_run` in each.
    pub fn unite<P>(mut parts: Vec<Vec<(Bug, Option<P>)>>) -> Vec<(Bug, Option<P>)> {
        // A run with many symptoms joins the bugs that show only some of them.
        let rank =
            |bug: &Bug| (Reverse(bug.symptoms.len()), bug.found_after_ms, bug.fingerprint.clone());
        parts.sort_by_cached_key(|part| {
            (Reverse(part.len()), part.iter().map(|it| rank(&it.0)).sorted().collect_vec())
        });
        let mut parts = parts.into_iter();
        let mut groups = parts.next().into_iter().flatten().map(|it| vec![it]).collect_vec();
        let mut bugs = groups.iter().map(|it| it[0].0.clone()).collect_vec();
        for (mut bug, place) in parts.flatten().sorted_by_cached_key(|it| rank(&it.0)) {
            match BugSymptom::recognise(&bug.first_run, &bugs) {
                Ok(index) => groups[index].push((bug, place)),
                Err(new) => {
                    let named = Bug::named_after(new, &bug.first_run);
                    if named.fingerprint != bug.fingerprint {
                        bug = bug.renamed(&named);
                    }
                    bugs.push(named);
                    groups.push(vec![(bug, place)]);
                }
            }
        }
        let mut united: Vec<(Bug, Option<P>)> = Vec::new();
        for (group, first) in groups.into_iter().zip(&bugs) {
            // Another symptom may name the group, unless that hides a distinct one or names another group.
            let may_stand = |bug: &Bug| {
                let mut taken = bugs.iter().chain(united.iter().map(|it| &it.0));
                bug.fingerprint == first.fingerprint
                    || !first.first_run[0].is_distinct
                        && taken.all(|it| it.fingerprint != bug.fingerprint)
            };
            let best = group.iter().position_min_by_key(|(bug, place)| {
                (
                    !may_stand(bug),
                    place.is_none(),
                    !bug.is_shrunk(),
                    bug.smallest.is_none(),
                    bug.replays.is_none(),
                )
            });
            united.push(sum(group, best.unwrap_or_default(), first));
        }
        united.into_iter().sorted_by_key(|(bug, _)| bug.found_after_ms).collect()
    }

    /// Returns this report as one of another symptom, which has not been followed up.
    fn renamed(self, named: &Bug) -> Bug {
        let Bug { anomalies, setting, found_after_ms, runs, options, repeat, suggestion, .. } =
            self;
        Bug {
            anomalies,
            setting,
            found_after_ms,
            runs,
            options,
            repeat,
            suggestion,
            ..named.clone()
        }
    }
}

/// Returns the report at `best`, with the runs of its whole `group` and the symptoms of its `first`.
fn sum<P>(mut group: Vec<(Bug, Option<P>)>, best: usize, first: &Bug) -> (Bug, Option<P>) {
    let (mut bug, place) = group.swap_remove(best);
    bug.symptoms.extend(first.symptoms.clone());
    for (other, _) in group {
        bug.runs += other.runs;
        bug.found_after_ms = bug.found_after_ms.min(other.found_after_ms);
        bug.anomalies.extend(other.anomalies.into_iter().chain(other.symptoms.into_values()));
    }
    (bug, place)
}

#[cfg(test)]
mod tests {
    use super::super::symptom::tests::run;
    use super::*;

    fn bug(names: &[&str]) -> Bug {
        let symptoms = run(names);
        Bug::named_after(&symptoms[0], &symptoms)
    }

    /// Returns the fingerprints of the united `parts`, which must be the same in any order.
    fn unite(parts: &[&[&[&str]]]) -> Vec<String> {
        let mut results = parts.iter().permutations(parts.len()).map(|order| {
            let reports =
                order.iter().map(|part| part.iter().map(|it| (bug(it), Some(()))).collect());
            let united = Bug::unite(reports.collect());
            assert_eq!(united.iter().map(|it| it.0.runs).sum::<u64>(), parts.concat().len() as u64);
            united.into_iter().map(|it| it.0.fingerprint).collect_vec()
        });
        let first = results.next().unwrap();
        assert!(first.iter().all_unique() && results.all(|it| it == first));
        first
    }

    #[test]
    fn reports_with_a_common_symptom_are_one_bug_unless_a_part_has_kept_them_apart() {
        let both: &[&str] = &["lost update", "stale read"];
        assert_eq!(unite(&[&[&both[..1]], &[both], &[&both[1..]]]).len(), 1);
        assert_eq!(unite(&[&[both], &[&both[..1], &both[1..]]]).len(), 2);
    }

    #[test]
    fn every_crash_is_a_bug_even_if_each_part_saw_it_beside_another() {
        let crashes = ["crash: no room", "crash: out of order"];
        let expected = crashes.map(|it| bug(&[it]).fingerprint);
        assert_eq!(
            unite(&[&[&[crashes[0], "stale read", "G0"]], &[&crashes], &[&["G0"]]]),
            expected
        );
    }

    #[test]
    fn the_report_that_was_shrunk_stands_for_its_bug() {
        let shrunk = Bug { smallest: Some("to 2 operations".into()), ..bug(&["stale read"]) };
        let parts = vec![
            vec![(bug(&["lost update", "stale read"]), Some("a"))],
            vec![(shrunk.clone(), None)],
            vec![(shrunk, Some("c"))],
        ];
        let [(united, place)] = &Bug::unite(parts)[..] else { panic!("there is one bug") };
        assert_eq!((*place, united.runs, united.symptoms.len()), (Some("c"), 3, 2));
    }
}
