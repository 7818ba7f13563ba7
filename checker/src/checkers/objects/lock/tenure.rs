//! Computes for how long an owner certainly held a lock, and finds owners that fit in no order.
//!
//! A lock is granted at some moment during the acquire. Owner A can have held it before owner B
//! unless B's acquire completed while A was still certain to hold it. All owners fit in one order
//! exactly if every two do, as with the zones of a register.

use super::parse::{Hold, Outcome, Request};
use crate::ledger::Entry;

/// The nanoseconds in each millisecond of a lease that a client relies on. The rest allows for clock drift.
const RELIABLE_NANOS_PER_MS: u64 = 990_000;
/// Allows for servers that round times to milliseconds.
const ROUNDING_NANOS: u64 = 2_000_000;

/// A point of a history. Lines order the events that have the same time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment {
    pub(super) nanos: u64,
    line: u32,
}

impl Moment {
    fn invocation(entry: &Entry) -> Moment {
        Moment { nanos: entry.began_at, line: entry.invoked }
    }

    pub(super) fn completion(entry: &Entry) -> Moment {
        Moment { nanos: entry.ended_at, line: entry.completed }
    }
}

/// The owner of `acquire` held the lock from its grant until at least `until`, as `proof` shows.
#[derive(Clone, Copy)]
pub(super) struct Tenure<'h> {
    pub(super) acquire: &'h Entry,
    pub(super) until: Moment,
    pub(super) proof: &'h Entry,
}

impl<'h> Tenure<'h> {
    /// Lasts until `proof` began.
    pub(super) fn up_to(acquire: &'h Entry, proof: &'h Entry) -> Tenure<'h> {
        Tenure { acquire, until: Moment::invocation(proof), proof }
    }

    /// Lasts until the last request that the server confirmed, whatever its clock does.
    pub(super) fn confirmed(hold: &Hold<'h>) -> Tenure<'h> {
        let requests = hold.renewals.iter().chain(&hold.releases);
        let confirmed = requests.filter(|request| request.outcome == Outcome::Confirmed);
        let last = confirmed.max_by_key(|request| request.entry.invoked).unwrap_or(&hold.acquire);
        Tenure::up_to(hold.acquire.entry, last.entry)
    }

    /// Lasts until the lease expires, or until the first release for which `may_end` is true.
    pub(super) fn leased(hold: &Hold<'h>, may_end: fn(&Request<'h>) -> bool) -> Tenure<'h> {
        let confirmed = Tenure::confirmed(hold);
        let mut leased = Tenure { until: expiry(hold), proof: last_grant(hold), ..confirmed };
        if let Some(release) = hold.releases.iter().find(|release| may_end(release)) {
            leased.until = leased.until.min(Moment::invocation(release.entry));
        }
        if leased.until > confirmed.until { leased } else { confirmed }
    }

    pub(super) fn granted_by(&self) -> Moment {
        Moment::completion(self.acquire)
    }

    pub(super) fn can_precede(&self, next: &Tenure<'_>) -> bool {
        self.until < next.granted_by()
    }
}

/// Returns the last successful renewal, or else the acquire.
pub(super) fn last_grant<'h>(hold: &Hold<'h>) -> &'h Entry {
    hold.renewals.iter().rfind(|renewal| renewal.has_succeeded()).unwrap_or(&hold.acquire).entry
}

/// Returns the earliest moment at which the lease can expire. It starts no earlier than its request,
/// and any renewal that may have taken effect last may have shortened it.
pub(super) fn expiry(hold: &Hold<'_>) -> Moment {
    let last = last_grant(hold);
    let requests = [&hold.acquire].into_iter().chain(&hold.renewals);
    let candidates = requests.filter(|it| it.may_have_effect() && !it.entry.precedes(last));
    let expiries = candidates.map(|request| {
        let length = request.lease_ms.saturating_mul(RELIABLE_NANOS_PER_MS);
        let start = request.entry.began_at.max(last.began_at);
        start.saturating_add(length.saturating_sub(ROUNDING_NANOS))
    });
    Moment { nanos: expiries.min().expect("the last grant is a candidate"), line: 0 }
}

/// Returns for each tenure another that can neither precede nor follow it, if there is one.
/// Requires them in the order in which their acquires completed.
pub(super) fn rivals<'h>(tenures: &[Tenure<'h>]) -> Vec<Option<Tenure<'h>>> {
    // The two tenures of each prefix that end last, because one of them may be the one that asks.
    let mut longest: Vec<[Option<&Tenure<'h>>; 2]> = vec![[None, None]];
    for (index, tenure) in tenures.iter().enumerate() {
        let [first, second] = longest[index];
        let outlasts = |other: Option<&Tenure<'_>>| other.is_none_or(|it| tenure.until > it.until);
        longest.push(match (outlasts(first), outlasts(second)) {
            (true, _) => [Some(tenure), first],
            (false, true) => [first, Some(tenure)],
            (false, false) => [first, second],
        });
    }
    let rival = |own: &Tenure<'h>| {
        let too_early = tenures.partition_point(|other| !own.can_precede(other));
        let mut others = longest[too_early].into_iter().flatten();
        others.find(|other| other.acquire != own.acquire && !other.can_precede(own)).copied()
    };
    tenures.iter().map(rival).collect()
}
