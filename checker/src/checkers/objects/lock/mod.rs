//! Checks locks with leases and fencing tokens.
//!
//! ```text
//! acquire {owner, lease_ms} -> TOKEN, true or false      each acquire has a new owner
//! renew   {owner, lease_ms} -> whether the owner still held the lock
//! release {owner}           -> whether the owner still held the lock
//! ```
//!
//! Only `leases` needs the arguments.

mod parse;
mod tenure;

use self::parse::{Hold, Lock, Outcome, Request, require_clear_grant, token};
use self::tenure::{Moment, Tenure, expiry, last_grant, rivals};
use super::values::field;
use super::{Decided, Report};
use crate::AnomalyKind;
use crate::event::Function;
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, ms};
use crate::ledger::{Datum, Entry, Ledger};

/// A server may refuse a free lock, for example under contention. This many times is suspect.
const SUSPECT_REFUSALS: usize = 3;
/// A lock should be free after twice its lease, which allows for servers that expire it late.
const LATE_NANOS_PER_MS: u64 = 2_000_000;

/// Whether `entry` acquires a lock with a lease.
pub(crate) fn is_leased(ledger: &Ledger, entry: &Entry) -> bool {
    *ledger.function(entry) == Function::Acquire
        && ["owner", "lease_ms"].iter().all(|name| field(ledger, entry.argument, name).is_some())
}

/// Whether `entry` is a release that names no owner, as in histories of plain locks.
pub(crate) fn is_plain_release(ledger: &Ledger, entry: &Entry) -> bool {
    *ledger.function(entry) == Function::Release && field(ledger, entry.argument, "owner").is_none()
}

/// Whether `acquire` returned something that may be a fencing token.
pub(crate) fn has_token(acquire: &Entry) -> bool {
    let is_plain =
        |reply| matches!(reply, Datum::Nil | Datum::Bool(_)) || reply == acquire.argument;
    !acquire.replied().is_none_or(is_plain)
}

pub(crate) fn check_leases(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    if report.ledger.is_untimed() {
        return Err(
            Reason::NoRealTime.because("leases cannot be checked in a history without times")
        );
    }
    let lock = Lock::parse(report.ledger, entries)?;
    lock.require_leases(report.ledger)?;
    leases_do_not_overlap(report, &lock.holds)?;
    lock.require_known_holders()?;
    if !lock.holds.is_empty() && !lock.holds.iter().any(arrived_in_time) {
        return Err(Reason::LeaseTooShort
            .because("every lease expired before its reply arrived; use longer leases"));
    }
    require_grant_when_free(&lock)
}

pub(crate) fn check_fencing(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let lock = Lock::parse(report.ledger, entries)?;
    let grants = grants_by_token(report.ledger, &lock.holds);
    tokens_are_unique(report, &grants);
    tokens_increase(report, &grants);
    if grants.len() < lock.holds.len() {
        return Err(Reason::UnsupportedOperation.because(
            "an acquire returned no integer as its fencing token; \
                    check only `leases` if the lock has none",
        ));
    }
    lock.require_known_sessions()
}

pub(crate) fn check_mutual_exclusion(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let lock = Lock::parse(report.ledger, entries)?;
    one_client_relies_on_the_lock(report, &lock.holds)?;
    lock.require_known_sessions()?;
    lock.require_known_holders()
}

fn leases_do_not_overlap(report: &mut Report<'_>, holds: &[Hold<'_>]) -> Decided {
    let leases: Vec<_> =
        holds.iter().map(|hold| Tenure::leased(hold, Request::may_have_effect)).collect();
    let mut overlaps = leases.iter().zip(rivals(&leases));
    if let Some((first, second)) = overlaps.find_map(|(own, rival)| Some((own, rival?))) {
        require_clear_grant(report.ledger, first.acquire)?;
        require_clear_grant(report.ledger, second.acquire)?;
        // If the acquires are concurrent, the opposite order must be ruled out too.
        let is_ordered = first.acquire.precedes(second.acquire);
        let second_proof = if is_ordered { second.acquire } else { second.proof };
        let entries = [first.acquire, first.proof, second.acquire, second_proof];
        report.add(AnomalyKind::OverlappingLeases, entries, |[acquire, proof, rival, rival_proof]| {
            let order = if is_ordered {
                format!("{acquire} completed before {rival} began")
            } else {
                format!("{rival_proof} shows that this owner held it after {acquire} completed")
            };
            format!(
                "Then {proof} shows that its owner held the lock until at least {}. However {rival} gave it to \
                 another owner by {}, and {order}",
                ms(first.until.nanos),
                ms(second.granted_by().nanos),
            )
        });
        return Ok(());
    }
    let unreleased: Vec<_> =
        holds.iter().map(|hold| Tenure::leased(hold, Request::has_succeeded)).collect();
    let rivals = rivals(&unreleased);
    let is_excused =
        |&index: &usize| rivals[index].is_some() && leases[index].until < unreleased[index].until;
    let excused = (0..holds.len()).filter(is_excused).count();
    report.excuse("early handovers excused by indeterminate releases", excused, holds.len())
}

/// Fails if the history ends with refusals of a lock that should be free. A server that never
/// grants it again would otherwise be valid.
fn require_grant_when_free(lock: &Lock<'_>) -> Decided {
    let lapses_by = |request: &Request<'_>| {
        let start = request.entry.completed_at().unwrap_or(request.entry.began_at);
        start.saturating_add(request.lease_ms.saturating_mul(LATE_NANOS_PER_MS))
    };
    let ends = lock.holds.iter().map(|hold| {
        match hold.releases.iter().find(|release| release.has_succeeded()) {
            Some(release) => release.entry.ended_at,
            None => hold.renewals.iter().map(lapses_by).fold(lapses_by(&hold.acquire), u64::max),
        }
    });
    let indeterminate = lock.attempts.iter().filter(|attempt| attempt.may_have_effect());
    let free_at = ends.chain(indeterminate.map(lapses_by)).fold(0, u64::max);
    let refused = lock.attempts.iter().filter(|attempt| attempt.outcome == Outcome::Refused);
    match refused.filter(|attempt| attempt.entry.began_at > free_at).count() {
        ..SUSPECT_REFUSALS => Ok(()),
        refusals => Err(Reason::LockNotGranted.because(format!(
            "it should be free from {} on, but was refused {} and never granted",
            ms(free_at),
            count(refusals, "time")
        ))),
    }
}

fn arrived_in_time(hold: &Hold<'_>) -> bool {
    Moment::completion(hold.acquire.entry) < expiry(hold)
}

/// A hold with a fencing token.
struct Grant<'h> {
    token: i128,
    tenure: Tenure<'h>,
}

/// Tokens must increase even where leases fail. So a lease orders owners only if nothing
/// contradicts it, and overlapping owners are ordered by their acquires alone.
fn grants_by_token<'h>(ledger: &Ledger, holds: &[Hold<'h>]) -> Vec<Grant<'h>> {
    if !holds.iter().any(|hold| has_token(hold.acquire.entry)) {
        return Vec::new();
    }
    let tenure = |hold: &Hold<'h>| {
        let expiry = expiry(hold);
        let is_denied = hold.renewals.iter().chain(&hold.releases).any(|request| {
            request.outcome == Outcome::Refused && Moment::completion(request.entry) < expiry
        });
        if arrived_in_time(hold) && !is_denied && !ledger.is_untimed() {
            Tenure::leased(hold, Request::may_have_effect)
        } else {
            Tenure::confirmed(hold)
        }
    };
    let tenures: Vec<_> = holds.iter().map(tenure).collect();
    let grants = tenures.iter().zip(rivals(&tenures)).filter_map(|(&own, rival)| {
        let tenure = if rival.is_some() { Tenure::up_to(own.acquire, own.acquire) } else { own };
        Some(Grant { token: token(ledger, own.acquire)?, tenure })
    });
    let mut grants: Vec<_> = grants.collect();
    grants.sort_by_key(|grant| grant.token);
    grants
}

fn tokens_are_unique(report: &mut Report<'_>, grants: &[Grant<'_>]) {
    for [one, other] in grants.array_windows().filter(|[one, other]| one.token == other.token) {
        let entries = [one.tenure.acquire, other.tenure.acquire];
        report.add(AnomalyKind::DuplicateFencingToken, entries, |[first, second]| {
            format!(
                "Then {first} and {second} need distinct tokens. However both got {}",
                one.token
            )
        });
    }
}

fn tokens_increase(report: &mut Report<'_>, grants: &[Grant<'_>]) {
    // Of the owners with lower tokens, the one that held the lock last.
    let Some(mut lower) = grants.first() else { return };
    for higher in grants {
        if lower.token != higher.token && !lower.tenure.can_precede(&higher.tenure) {
            let (earlier, later) = (higher.tenure.acquire, lower.tenure.acquire);
            let proof = if earlier.precedes(later) { later } else { lower.tenure.proof };
            let entries = [earlier, later, proof];
            report.add(AnomalyKind::NonmonotonicFencingToken, entries, |[earlier, later, proof]| {
                format!(
                    "Then {earlier} got token {}, and {proof} shows that another owner held the \
                     lock after that. However {later} gave that owner the lower token {}",
                    higher.token, lower.token
                )
            });
        }
        if higher.tenure.until > lower.tenure.until {
            lower = higher;
        }
    }
}

/// A client relies on its lock from the reply to its acquire until it sends a release, or a renewal
/// that does not succeed. One that does neither has stopped working after its last request.
fn one_client_relies_on_the_lock(report: &mut Report<'_>, holds: &[Hold<'_>]) -> Decided {
    let reliances = holds.iter().filter_map(|hold| {
        let acquire = hold.acquire.entry;
        let ends = hold.renewals.iter().filter(|it| !it.has_succeeded()).chain(&hold.releases);
        let ends = ends.map(|request| request.entry).filter(|end| end.invoked > acquire.invoked);
        match ends.min_by_key(|end| end.invoked) {
            Some(end) => acquire.precedes(end).then(|| Tenure::up_to(acquire, end)),
            None => Some(Tenure::up_to(acquire, last_grant(hold))),
        }
    });
    for [first, second] in reliances.collect::<Vec<_>>().array_windows() {
        if !first.can_precede(second) {
            require_clear_grant(report.ledger, first.acquire)?;
            require_clear_grant(report.ledger, second.acquire)?;
            let entries = [first.acquire, first.proof, second.acquire];
            report.add(AnomalyKind::LockHeldTwice, entries, |[acquire, end, rival]| {
                format!(
                    "Then a client relied on the lock from the end of {acquire} until {end} began. \
                     However {rival} returned the lock to another owner in between"
                )
            });
        }
    }
    Ok(())
}
