//! Checks the order of revisions, compactions and revocations, which needs no model of the keys.

use hashbrown::HashMap;

use super::index::{Index, Source};
use super::violation::{Checked, Violation};
use crate::AnomalyKind;
use crate::histories::etcd::{Operation, Range, Step};

const COMPACTION: AnomalyKind = AnomalyKind::WrongCompaction;
const FUTURE: AnomalyKind = AnomalyKind::WrongFutureRevision;

pub(super) fn check<'r>(index: &Index<'r>) -> Checked<'r> {
    let compactions: Vec<_> = index.operations.iter().filter_map(Compaction::of).collect();
    for operation in index.operations {
        revision_follows_real_time(index, operation)?;
        let read = operation.input.range.as_ref().and_then(Range::requested_revision);
        if let Some(requested) = read.or(operation.input.compacted_revision()) {
            only_future_revisions_are_missing(index, operation, requested)?;
            only_compacted_revisions_are_refused(&compactions, operation, requested)?;
        }
    }
    revisions_have_one_update(index)?;
    revoked_leases_are_refused(index.operations)
}

fn revision_follows_real_time<'r>(index: &Index<'r>, operation: &'r Operation) -> Checked<'r> {
    let Some(revision) = operation.revision() else { return Ok(()) };
    let reached = index.reached_before(operation.call);
    let lowest = reached.map_or(1, |mark| mark.revision);
    if revision - i64::from(operation.is_update()) >= lowest {
        return Ok(());
    }
    let verb = if operation.is_update() { "created" } else { "found it at" };
    Err(Violation::new(
        AnomalyKind::NonmonotonicRevision,
        operation,
        format!("{verb} revision {revision}"),
    )
    .given(reached.map(|it| it.source), format!("the store had reached revision {lowest}")))
}

fn only_future_revisions_are_missing<'r>(
    index: &Index<'r>,
    operation: &'r Operation,
    requested: i64,
) -> Checked<'r> {
    if let Some(revision) = operation.revision().filter(|revision| *revision < requested) {
        return Err(Violation::new(FUTURE, operation, format!("read revision {requested}"))
            .given(None, format!("the store was at revision {revision}")));
    }
    let errors = [&operation.output.error, &operation.output.client_error];
    if errors.iter().any(|error| error.contains("future rev"))
        && let Some(mark) = index.reached_before(operation.call)
        && mark.revision >= requested
    {
        let claim = format!("found that revision {requested} does not exist yet");
        let fact = format!("the store had reached revision {}", mark.revision);
        return Err(Violation::new(FUTURE, operation, claim).given(Some(mark.source), fact));
    }
    Ok(())
}

/// A compaction that may have taken effect.
struct Compaction<'r> {
    operation: &'r Operation,
    revision: i64,
}

impl<'r> Compaction<'r> {
    fn of(operation: &'r Operation) -> Option<Compaction<'r>> {
        let revision = operation.input.compacted_revision()?;
        (!operation.is_rejected()).then_some(Compaction { operation, revision })
    }
}

fn only_compacted_revisions_are_refused<'r>(
    compactions: &[Compaction<'r>],
    operation: &'r Operation,
    requested: i64,
) -> Checked<'r> {
    // The revision of a compaction can still be read, but cannot be compacted again.
    let lowest = requested.saturating_add(operation.input.range.is_some().into());
    let mut covering = compactions.iter().filter(|it| it.revision >= lowest);
    let precedes = |it: &Operation| it.answered().is_some_and(|time| time < operation.call);
    if operation.answered().is_some()
        && let Some(earlier) = covering.find(|it| precedes(it.operation))
    {
        let fact = format!("the store was compacted at revision {}", earlier.revision);
        return Err(Violation::new(COMPACTION, operation, format!("found revision {requested}"))
            .given(Some(Source::Request(earlier.operation)), fact));
    }
    if operation.output.client_error.contains("compacted")
        && !covering.any(|it| it.operation.call <= operation.r#return.cast_unsigned())
    {
        return Err(Violation::new(COMPACTION, operation, "found it compacted".to_owned())
            .given(None, format!("no request had compacted revision {requested}")));
    }
    Ok(())
}

fn revisions_have_one_update<'r>(index: &Index<'r>) -> Checked<'r> {
    for (revision, slot) in &index.revisions {
        if let [first, second, ..] = slot.updates[..] {
            let fact = format!("revision {revision} was taken");
            return Err(Violation::new(
                AnomalyKind::ConflictingRevisions,
                second,
                "got it too".to_owned(),
            )
            .given(Some(Source::Request(first)), fact));
        }
    }
    Ok(())
}

fn revoked_leases_are_refused(operations: &[Operation]) -> Checked<'_> {
    let mut grants = HashMap::<i64, usize>::new();
    let mut revocations = HashMap::new();
    for operation in operations {
        if let Some(lease) = &operation.input.lease_grant {
            *grants.entry(lease.id).or_default() += 1;
        } else if let Some(lease) = operation.input.revoked_lease()
            && operation.revision().is_some()
        {
            revocations.entry(lease).or_insert(operation);
        }
    }
    // A client may choose the ID of a revoked lease again.
    revocations.retain(|lease, _| grants.get(lease).is_none_or(|grants| *grants == 1));
    for operation in operations {
        for put in operation.steps().iter().filter_map(Step::as_put) {
            if let Some(revocation) = revocations.get(&put.lease)
                && revocation.revision() < operation.revision()
            {
                let fact = format!("lease {} was revoked", put.lease);
                return Err(Violation::new(
                    AnomalyKind::RevokedLease,
                    operation,
                    "used it".to_owned(),
                )
                .given(Some(Source::Request(revocation)), fact));
            }
        }
    }
    Ok(())
}
