//! The obligation that ordinary final reads return every known element of a set.

use hashbrown::HashSet;

use super::{LOST, others};
use crate::algorithms::durability::{Act, Decision, Element, Elements, Excuses, Key};
use crate::finding::Anomaly;
use crate::histories::prose::LabelledOperations;
use crate::notes::RoundKind;
use crate::verdict::obligation::Status;

/// Applies the rule to the rounds of one `kind`, and explains a violation.
pub(super) fn decide<'h>(
    key: &Key<'h>,
    elements: &Elements<'_, 'h>,
    kind: RoundKind,
) -> Option<(Decision<'h>, Option<Anomaly>)> {
    key.final_acts().next()?;
    let mut excuses = Excuses::of(key);
    let mut loss = None;
    let known: Vec<_> = elements.iter().filter(|it| !it.is_unexpected()).collect();
    let decision = Decision::of_each_node(key, kind, |read, round| {
        let shown: HashSet<_> = read.members()?.iter().collect();
        let missed = known.iter().filter(|it| {
            !shown.contains(&it.value) && it.known_by().is_some_and(|it| it.precedes(read))
        });
        let dues = missed.map(|element| {
            // The first sight may be by a node that this round has not come to yet.
            excuses.observe(element.shown_by.as_slice(), round);
            (
                round.note.due.max(excuses.of_value(element.value, round).unwrap_or_default()),
                element,
            )
        });
        let dues: Vec<_> = dues.collect();
        let overdue: Vec<_> = dues.iter().filter(|(due, _)| *due <= round.began).collect();
        if let Some((_, first)) = overdue.first() {
            loss = loss.take().or_else(|| explain(first, read, overdue.len() - 1));
        }
        dues.iter().map(|(due, _)| *due).min()
    })?;
    let loss = loss.filter(|_| decision.status == Status::Violated);
    Some((decision, loss))
}

fn explain(element: &Element<'_>, read: &Act<'_>, more: usize) -> Option<Anomaly> {
    let known = element.known_by()?.operation();
    let missed = read.operation();
    let add = element.first_add.map(|it| it.operation());
    let labelled = LabelledOperations::new(add.iter().chain([&known, &missed]));
    let late = labelled.label(&missed);
    let value = read.value(element.value);
    Some(Anomaly::new(
        LOST,
        missed.key.clone(),
        labelled.witness(),
        format!(
            "{} Then {value} was known before {late} began, because {}. However the final read {late} \
             misses {value}, after the cluster has had its time to converge: it is lost.{}",
            labelled.introduction(),
            labelled.before(&known, &missed),
            others(more, "lost")
        ),
    ))
}
