//! Groups the requests to a lock by the successful acquire that they belong to.
//!
//! Unless every request names an owner, each process is one.

use hashbrown::HashMap;

use crate::checkers::objects::Decided;
use crate::checkers::objects::values::{field, name, show, unsupported};
use crate::event::Function;
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::results::returns_number;
use crate::ledger::{Datum, Entry, Ledger};

/// The requests to one lock.
#[derive(Default)]
pub(super) struct Lock<'h> {
    /// In the order in which they were acknowledged.
    pub(super) holds: Vec<Hold<'h>>,
    /// The acquires that were not granted.
    pub(super) attempts: Vec<Request<'h>>,
    has_unknown_holder: bool,
    /// Whether a new process was taken for the session of one that timed out.
    has_resumed_session: bool,
    first_without_lease: Option<&'h Entry>,
}

/// A successful acquire, and its owner's further requests in order of invocation.
pub(super) struct Hold<'h> {
    pub(super) acquire: Request<'h>,
    pub(super) renewals: Vec<Request<'h>>,
    pub(super) releases: Vec<Request<'h>>,
}

#[derive(Clone, Copy)]
pub(super) struct Request<'h> {
    pub(super) entry: &'h Entry,
    /// Zero for a release, and for a lock without leases.
    pub(super) lease_ms: u64,
    pub(super) outcome: Outcome,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Outcome {
    /// The request took effect while its owner held the lock.
    Confirmed,
    /// A release succeeded, without showing whether its owner still held the lock.
    Accepted,
    /// The reply was `false`.
    Refused,
    Failed,
    Indeterminate,
}

impl Request<'_> {
    pub(super) fn may_have_effect(&self) -> bool {
        !matches!(self.outcome, Outcome::Refused | Outcome::Failed)
    }

    pub(super) fn has_succeeded(&self) -> bool {
        matches!(self.outcome, Outcome::Confirmed | Outcome::Accepted)
    }
}

/// The parser's state for one owner.
#[derive(Default)]
struct Owner<'h> {
    /// The line of its first request.
    first_invoked: u32,
    /// The index of its latest hold.
    hold: Option<usize>,
    /// How often it has acquired that hold again, with the same token, and not released it.
    reentries: usize,
    /// Such a release can also end a later hold.
    indeterminate_release: Option<Request<'h>>,
    /// If so, the reply to a release may be about a hold that the history does not show.
    has_indeterminate_acquire: bool,
    /// Such an acquire may leave a lease without a lock, which a release then finds.
    has_failed_acquire: bool,
}

/// An indeterminate request by the process of a hold. Its client continues as a new process.
struct Timeout {
    hold: usize,
    invoked: u32,
}

impl<'h> Lock<'h> {
    pub(super) fn parse(ledger: &Ledger, entries: &[&'h Entry]) -> Decided<Lock<'h>> {
        let (mut lock, mut owners) = (Lock::default(), HashMap::<Datum, Owner<'h>>::new());
        let has_owners = entries.iter().all(|it| field(ledger, it.argument, "owner").is_some());
        let mut timeouts_by_token = HashMap::new();
        for &entry in entries {
            let named = field(ledger, entry.argument, "owner").filter(|_| has_owners);
            let owner = owners
                .entry(named.unwrap_or(Datum::Int(entry.process.into())))
                .or_insert_with(|| Owner { first_invoked: entry.invoked, ..Owner::default() });
            let f = ledger.function(entry).name();
            let lease_ms = if f == "release" { Some(0) } else { lease_ms(ledger, entry) };
            let lease_ms = named.and(lease_ms);
            if lease_ms.is_none() {
                lock.first_without_lease.get_or_insert(entry);
            }
            let lease_ms = lease_ms.unwrap_or(0);
            let request = Request { entry, lease_ms, outcome: outcome(ledger, entry)? };
            if let Some(hold) = owner.hold {
                if !has_owners && request.outcome == Outcome::Indeterminate {
                    let timeout = Timeout { hold, invoked: entry.invoked };
                    timeouts_by_token.insert(lock.holds[hold].acquire.entry.reply, timeout);
                }
            } else if returns_number(ledger, entry, &Function::Acquire)
                && let Some(timeout) = timeouts_by_token.remove(&entry.reply)
                && timeout.invoked < owner.first_invoked
                && lock.may_last_until(timeout.hold, entry)
            {
                owner.hold = Some(timeout.hold);
                lock.has_resumed_session = true;
            }
            match f {
                "acquire" => lock.add_acquire(owner, request)?,
                "renew" => lock.add_renewal(owner, request),
                "release" if owner.reentries > 0 && request.has_succeeded() => owner.reentries -= 1,
                "release" => lock.add_release(owner, request),
                _ => return Err(unsupported(ledger, entry)),
            }
        }
        lock.holds.sort_by_key(|hold| hold.acquire.entry.completed);
        Ok(lock)
    }

    /// Whether the hold at `index` was neither released nor followed by another before `entry`.
    fn may_last_until(&self, index: usize, entry: &Entry) -> bool {
        let hold = &self.holds[index];
        let mut later = self.holds[index..].iter().map(|other| other.acquire.entry);
        !hold.releases.iter().any(Request::has_succeeded)
            && !later.any(|other| hold.acquire.entry.precedes(other) && other.precedes(entry))
    }

    fn add_acquire(&mut self, owner: &mut Owner<'h>, acquire: Request<'h>) -> Decided {
        if !acquire.has_succeeded() {
            owner.has_indeterminate_acquire |= acquire.may_have_effect();
            owner.has_failed_acquire |= acquire.outcome == Outcome::Failed;
            self.attempts.push(acquire);
            return Ok(());
        }
        if let Some(Hold { acquire: previous, releases, .. }) = owner.hold.map(|it| &self.holds[it])
        {
            let is_leased = acquire.lease_ms > 0;
            if is_leased && releases.iter().all(|release| release.outcome == Outcome::Failed) {
                return Err(Reason::AmbiguousWriter
                    .because("an owner acquired it twice; use unique owners"));
            }
            let is_held = !releases.iter().any(Request::has_succeeded);
            if !is_leased
                && is_held
                && acquire.entry.reply.number().is_some()
                && previous.entry.reply == acquire.entry.reply
            {
                owner.reentries += 1;
                return Ok(());
            }
        }
        owner.hold = Some(self.holds.len());
        owner.reentries = 0;
        let releases = owner.indeterminate_release.into_iter().collect();
        self.holds.push(Hold { acquire, renewals: Vec::new(), releases });
        Ok(())
    }

    fn add_renewal(&mut self, owner: &Owner<'h>, renewal: Request<'h>) {
        let is_over = |hold: &Hold<'_>| {
            hold.releases.iter().any(|release| release.entry.precedes(renewal.entry))
        };
        match owner.hold.map(|index| &mut self.holds[index]) {
            Some(hold) if !is_over(hold) => hold.renewals.push(renewal),
            _ => self.has_unknown_holder |= renewal.has_succeeded(),
        }
    }

    fn add_release(&mut self, owner: &mut Owner<'h>, mut release: Request<'h>) {
        if release.outcome == Outcome::Indeterminate {
            owner.indeterminate_release.get_or_insert(release);
        } else if release.has_succeeded() && owner.has_indeterminate_acquire {
            release.outcome = Outcome::Accepted;
        }
        let Some(hold) = owner.hold.map(|index| &mut self.holds[index]) else {
            self.has_unknown_holder |=
                release.outcome == Outcome::Confirmed && !owner.has_failed_acquire;
            return;
        };
        // A release cannot have ended a hold that the server had already denied.
        let mut replies = hold.renewals.last().into_iter().chain(&hold.releases);
        let is_denied =
            replies.any(|it| it.outcome == Outcome::Refused && it.entry.precedes(release.entry));
        if is_denied && matches!(release.outcome, Outcome::Accepted | Outcome::Indeterminate) {
            release.outcome = Outcome::Refused;
        }
        hold.releases.push(release);
    }

    /// Fails unless all requests have owners and leases.
    pub(super) fn require_leases(&self, ledger: &Ledger) -> Decided {
        let Some(entry) = self.first_without_lease else { return Ok(()) };
        Err(unsupported(ledger, entry).followed_by("; expected `owner` and `lease_ms`"))
    }

    /// Fails if a repeated token may be either a reentry or a duplicate.
    pub(super) fn require_known_sessions(&self) -> Decided {
        if self.has_resumed_session {
            return Err(Reason::AmbiguousWriter.because(
                "a new process got the token of one that timed out, and may be the same \
                        session; record an `owner`",
            ));
        }
        Ok(())
    }

    /// Fails if a confirmed renewal or release belongs to no hold.
    pub(super) fn require_known_holders(&self) -> Decided {
        if self.has_unknown_holder {
            return Err(Reason::AmbiguousResult.because(
                "the server confirmed a renewal or release by an owner that had released \
                        the lock or never got it",
            ));
        }
        Ok(())
    }
}

/// Fails unless `acquire` clearly returned a grant. A text or a map could also be a refusal.
pub(super) fn require_clear_grant(ledger: &Ledger, acquire: &Entry) -> Decided {
    let is_number = name(ledger, acquire.reply).is_some_and(|text| text.parse::<f64>().is_ok());
    if is_number
        || matches!(acquire.reply, Datum::Int(_) | Datum::Bool(_))
        || acquire.reply == acquire.argument
    {
        return Ok(());
    }
    Err(ambiguous(ledger, acquire))
}

fn ambiguous(ledger: &Ledger, entry: &Entry) -> Undecided {
    Reason::AmbiguousResult.because(format!(
        "`{}` returned {}, which may mean success or refusal; record a token, true or false",
        ledger.function(entry),
        show(ledger, entry.reply)
    ))
}

pub(super) fn token(ledger: &Ledger, acquire: &Entry) -> Option<i128> {
    match acquire.reply {
        Datum::Literal(digits) => ledger.words().str(digits).parse().ok(),
        reply => reply.number().map(i128::from),
    }
}

fn lease_ms(ledger: &Ledger, entry: &Entry) -> Option<u64> {
    u64::try_from(field(ledger, entry.argument, "lease_ms")?.number()?).ok()
}

fn outcome(ledger: &Ledger, entry: &Entry) -> Decided<Outcome> {
    // Jepsen's clients repeat the argument.
    let is_echo = entry.reply == entry.argument;
    Ok(match (ledger.function(entry).name(), entry.replied()) {
        (_, None) if entry.may_have_happened() => Outcome::Indeterminate,
        (_, None) => Outcome::Failed,
        (_, Some(Datum::Bool(false))) => Outcome::Refused,
        (_, Some(Datum::Bool(true))) => Outcome::Confirmed,
        ("release", Some(reply)) if is_echo || matches!(reply, Datum::Nil | Datum::Int(1..)) => {
            Outcome::Accepted
        }
        ("renew", Some(reply)) if is_echo || matches!(reply, Datum::Int(1..)) => Outcome::Confirmed,
        // Nil is success to Jepsen's clients, and a refusal to Redis's `SET NX`.
        ("acquire", Some(token)) if is_echo || !token.is_nil() => Outcome::Confirmed,
        _ => return Err(ambiguous(ledger, entry)),
    })
}
