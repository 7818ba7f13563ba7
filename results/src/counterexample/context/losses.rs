//! Groups the updates that the final reads miss, by the node that accepted them and the node that lacks them.
//!
//! Hundreds of anomalies with one name can have several causes. One node that lacks another's writes from
//! before any fault has a different bug than a cluster that loses writes in a power loss.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Anomaly, AnomalyKind, FaultWindow, Finding, Function, History, Operation};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::KeyContext;
use crate::text::table::Table;
use crate::text::{printable, quantity};

const LOSSES: [AnomalyKind; 2] = [AnomalyKind::LostAcknowledgedWrite, AnomalyKind::LostElement];
const ROWS_MAX: usize = 12;

/// The lost updates of a run, in groups. Each key counts with the update of its counterexample.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Losses(Vec<LossGroup>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct LossGroup {
    #[serde(flatten)]
    route: Route,
    keys: u64,
    /// When the first and the last of the updates began, in nanoseconds since the run began.
    first: u64,
    last: u64,
    /// The kinds of the faults that were active at `first`. `None`: there had been no fault yet.
    faults: Option<Vec<String>>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Route {
    is_delete: bool,
    accepted_by: String,
    /// `None`: every replica.
    missing_on: Option<String>,
}

impl Losses {
    /// Returns no groups for a single loss, which its counterexample explains.
    pub(crate) fn of(findings: &[Finding], history: &History) -> Losses {
        let anomalies = findings.iter().flat_map(|it| &it.anomalies);
        let losses: Vec<_> =
            anomalies.filter(|it| is_final_loss(it)).unique_by(|&it| &it.key).collect();
        if losses.len() < 2 {
            return Losses::default();
        }
        let by_key = history.operation_refs().into_group_map_by(|it| it.key());
        let mut times = BTreeMap::<Route, Vec<u64>>::new();
        for anomaly in losses {
            let Some(operations) = by_key.get(&anomaly.key.as_deref()) else { continue };
            let operations = operations.iter().map(|it| it.to_operation()).collect_vec();
            let operations = operations.iter().collect_vec();
            let Some((update, nodes)) = locate(anomaly, &operations, history) else { continue };
            for missing_on in nodes {
                let is_delete = update.f == Function::Delete;
                let accepted_by = update.node.clone().unwrap_or_default();
                let route = Route { is_delete, accepted_by, missing_on };
                times.entry(route).or_default().push(update.began);
            }
        }
        let faults = history.faults();
        let groups = times.into_iter().filter_map(|(route, times)| {
            let (&first, &last) = times.iter().minmax().into_option()?;
            let faults = active_faults(&faults, first);
            Some(LossGroup { route, keys: times.len() as u64, first, last, faults })
        });
        Losses(groups.sorted_by_key(|it| it.first).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn heading(&self) -> String {
        match self.0.len() {
            groups @ ..=ROWS_MAX => {
                format!("Lost updates, in {}", quantity::counted(groups as u64, "group"))
            }
            groups => format!(
                "Lost updates, the largest {ROWS_MAX} of {groups} groups (all in summary.json)"
            ),
        }
    }

    /// Returns the largest groups, the earliest first.
    pub(crate) fn table(&self) -> Option<Table> {
        let largest = self.0.iter().sorted_by_key(|it| std::cmp::Reverse(it.keys)).take(ROWS_MAX);
        let rows = largest.sorted_by_key(|it| it.first).map(LossGroup::row).collect();
        let names = ["update", "accepted by", "missing on", "first one during"];
        (!self.is_empty()).then(|| Table::new(&names, &["keys", "since, s", "until, s"], rows))
    }
}

impl LossGroup {
    fn row(&self) -> Vec<String> {
        let Route { is_delete, accepted_by, missing_on } = &self.route;
        vec![
            if *is_delete { "delete" } else { "write" }.to_owned(),
            printable::name(accepted_by),
            missing_on.as_deref().map_or_else(|| "all".to_owned(), printable::name),
            match self.faults.as_deref() {
                None => "no fault yet".to_owned(),
                Some([]) => "no fault".to_owned(),
                Some(kinds) => kinds.iter().map(|it| printable::name(it)).join(", "),
            },
            quantity::count(self.keys),
            quantity::seconds(self.first),
            quantity::seconds(self.last),
        ]
    }
}

fn last_read(anomaly: &Anomaly) -> Option<&Operation> {
    anomaly.witness.iter().max_by_key(|it| it.invoked)
}

fn is_final_loss(anomaly: &Anomaly) -> bool {
    LOSSES.contains(&anomaly.kind)
        && last_read(anomaly).is_some_and(|it| it.f == Function::ReadReplica)
}

/// Returns the lost update and the nodes that lack it, or a single `None` if all do.
fn locate<'a>(
    anomaly: &'a Anomaly,
    operations: &[&Operation],
    history: &History,
) -> Option<(&'a Operation, BTreeSet<Option<String>>)> {
    let read = last_read(anomaly)?;
    let updates = anomaly.witness.iter().filter(|it| it.is_update() && it.precedes(read));
    let update = updates.max_by_key(|it| it.invoked)?;
    let nodes = match KeyContext::among(anomaly, operations, history).and_then(|it| it.extent) {
        Some(extent) if extent.is_everywhere() => BTreeSet::from([None]),
        Some(extent) => extent.missed_by.into_iter().map(Some).collect(),
        None => BTreeSet::from([Some(read.node.clone()?)]),
    };
    Some((update, nodes))
}

fn active_faults(faults: &[FaultWindow], time: u64) -> Option<Vec<String>> {
    let begun: Vec<_> = faults.iter().filter(|it| it.asked.is_some_and(|at| at <= time)).collect();
    let active =
        begun.iter().filter(|it| it.begin.is_some() && it.end.is_none_or(|end| time < end));
    let kinds = active.filter(|it| it.kind != "scenario").map(|it| it.kind.as_str());
    (!begun.is_empty()).then(|| kinds.unique().map(str::to_owned).collect())
}
