//! Checks locks with leases and fencing tokens.
//!
//! `acquire`, `renew` and `release` take `{owner, lease_ms}`, where each acquire has a new owner. A client
//! relies on its lock from the reply to its acquire until it sends a release, or a renewal that does not
//! succeed. A lease cannot start before its request is sent, so it is measured from the invocation. Only a
//! release ends it early.

use hashbrown::HashMap;

use super::{Report, field, unsupported};
use crate::event::Function;
use crate::histories::prose::ms;
use crate::ledger::{Datum, Entry, Ledger};

/// The nanoseconds in each millisecond of a lease that a client relies on. The rest allows for clock drift.
const RELIABLE_NANOS_PER_MS: u64 = 990_000;
/// Allows for servers that round times to milliseconds.
const ROUNDING_NANOS: u64 = 2_000_000;

const STRAY_RENEWAL: &str =
    "a renewal succeeded after a release or without a successful acquire; renew only held locks";

/// One successful acquire, and what became of it.
struct Hold<'h> {
    acquire: &'h Entry,
    /// The last successful renewal, or else the acquire.
    renewal: &'h Entry,
    expires_at: u64,
    /// The operation with which the client stopped relying on the lock.
    end: Option<&'h Entry>,
    release: Option<&'h Entry>,
}

/// Whether `entry` acquires a lock with a lease.
pub(crate) fn is_leased(ledger: &Ledger, entry: &Entry) -> bool {
    *ledger.function(entry) == Function::Acquire
        && field(ledger, entry.argument, "owner").and(expiry(ledger, entry)).is_some()
}

/// Whether `entry` is a release that names no owner, as in histories of plain locks.
pub(crate) fn is_plain_release(ledger: &Ledger, entry: &Entry) -> bool {
    *ledger.function(entry) == Function::Release && field(ledger, entry.argument, "owner").is_none()
}

fn expiry(ledger: &Ledger, entry: &Entry) -> Option<u64> {
    let lease_ms = u64::try_from(field(ledger, entry.argument, "lease_ms")?.number()?).ok()?;
    let lease = lease_ms.saturating_mul(RELIABLE_NANOS_PER_MS).saturating_sub(ROUNDING_NANOS);
    Some(entry.began_at.saturating_add(lease))
}

/// Returns the holds, in the order in which they were acknowledged, and whether a successful renewal belongs to none.
fn holds<'h>(ledger: &Ledger, entries: &[&'h Entry]) -> Result<(Vec<Hold<'h>>, bool), String> {
    let mut has_stray_renewal = false;
    let (mut holds, mut by_owner) = (Vec::<Hold<'h>>::new(), HashMap::new());
    for &entry in entries {
        let malformed = || unsupported(ledger, entry) + "; expected `owner` and `lease_ms`";
        let owner = field(ledger, entry.argument, "owner").ok_or_else(malformed)?;
        let is_granted = entry.replied().is_some_and(|it| it != Datum::Bool(false));
        match (ledger.function(entry).name(), is_granted) {
            // Jepsen's clients mean success by it, and Redis's `SET NX` a refusal.
            (f @ ("acquire" | "renew"), true) if entry.reply.is_nil() => {
                return Err(format!(
                    "`{f}` returned nil, which may mean granted or refused; record a token, true or false"
                ));
            }
            ("acquire", false) => {}
            ("acquire", true) => {
                if by_owner.insert(owner, holds.len()).is_some() {
                    return Err("an owner acquired it twice; use unique owners".to_owned());
                }
                let expires_at = expiry(ledger, entry).ok_or_else(malformed)?;
                holds.push(Hold {
                    acquire: entry,
                    renewal: entry,
                    expires_at,
                    end: None,
                    release: None,
                });
            }
            ("renew", true) => {
                let Some(&at) = by_owner.get(&owner) else {
                    has_stray_renewal = true;
                    continue;
                };
                holds[at].renewal = entry;
                holds[at].expires_at = expiry(ledger, entry).ok_or_else(malformed)?;
            }
            ("renew", false) => {
                let Some(hold) = by_owner.get(&owner).map(|at| &mut holds[*at]) else { continue };
                hold.end.get_or_insert(entry);
                // An indeterminate renewal may have shortened the lease.
                hold.expires_at = hold.expires_at.min(expiry(ledger, entry).ok_or_else(malformed)?);
            }
            ("release", _) => {
                let Some(&at) = by_owner.get(&owner) else { continue };
                holds[at].end.get_or_insert(entry);
                if entry.may_have_happened() {
                    by_owner.remove(&owner);
                    holds[at].release = Some(entry);
                }
            }
            _ => return Err(unsupported(ledger, entry)),
        }
    }
    holds.retain(|it| it.end.is_none_or(|end| it.acquire.precedes(end)));
    holds.sort_by_key(|it| it.acquire.completed);
    Ok((holds, has_stray_renewal))
}

/// Checks that no two clients rely on the lock at once, whether or not their leases have expired.
pub(crate) fn check_exclusion(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let (holds, has_stray_renewal) = holds(report.ledger, entries)?;
    for [first, second] in holds.array_windows() {
        // A client that never releases the lock has stopped working after its last request.
        let last = first.end.unwrap_or(first.renewal);
        if second.acquire.precedes(last) {
            report.add("lock held twice", &[first.acquire, last, second.acquire], &|it| {
                format!(
                    "Then a client relied on the lock from the end of {} until {} began. However {} \
                     returned the lock to another owner in between",
                    it[0], it[1], it[2]
                )
            });
        }
    }
    if has_stray_renewal { Err(STRAY_RENEWAL.to_owned()) } else { Ok(()) }
}

/// Checks that no two clients hold unexpired leases at once.
pub(crate) fn check_leases(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    if report.ledger.is_untimed() {
        return Err("leases cannot be checked in a history without times".to_owned());
    }
    let (mut holds, has_stray_renewal) = holds(report.ledger, entries)?;
    let was_acquired = !holds.is_empty();
    holds.retain(|it| it.acquire.ended_at < it.expires_at);
    if was_acquired && holds.is_empty() {
        return Err("every lease expired before its reply arrived; use longer leases".to_owned());
    }
    for [first, second] in holds.array_windows() {
        let is_released = first.release.is_some_and(|it| !second.acquire.precedes(it));
        if !is_released && second.acquire.ended_at < first.expires_at {
            let shown = [first.acquire, first.renewal, second.acquire, second.renewal];
            let needs_renewal =
                expiry(report.ledger, second.acquire) <= Some(second.acquire.ended_at);
            report.add("overlapping leases", &shown[..3 + usize::from(needs_renewal)], &|it| {
                format!(
                    "Then {} secured the lock until at least {}. However {} gave it to another owner by \
                     {}, before any release",
                    it[1],
                    ms(first.expires_at),
                    it[2],
                    ms(second.acquire.ended_at)
                )
            });
        }
    }
    if has_stray_renewal { Err(STRAY_RENEWAL.to_owned()) } else { Ok(()) }
}

/// Checks that tokens are unique, and increase in the real-time order of the acquires.
pub(crate) fn check_tokens(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let (holds, _) = holds(report.ledger, entries)?;
    let tokens = holds.iter().map(|it| Some((it.acquire.reply.number()?, it.acquire)));
    let mut tokens: Vec<_> = tokens
        .collect::<Option<_>>()
        .ok_or("an acquire returned no integer as its fencing token")?;
    tokens.sort_by_key(|it| it.0);
    let Some(mut latest) = tokens.first().copied() else { return Ok(()) };
    for &[previous, (token, acquire)] in tokens.array_windows() {
        if previous.0 == token {
            report.add("duplicate fencing token", &[previous.1, acquire], &|it| {
                format!(
                    "Then {} and {} need distinct tokens. However both got {token}",
                    it[0], it[1]
                )
            });
        } else if acquire.precedes(latest.1) {
            report.add("nonmonotonic fencing token", &[acquire, latest.1], &|it| {
                format!(
                    "Then {} got token {token} before {} began. However the later owner got the lower \
                     token {}",
                    it[0], it[1], latest.0
                )
            });
        }
        if acquire.invoked > latest.1.invoked {
            latest = (token, acquire);
        }
    }
    Ok(())
}
