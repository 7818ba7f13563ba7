//! Measures how many operations were answered under each fault, and how soon after the last heal.
//!
//! These are figures, so the verdict is never `Invalid`. `majority-availability` and
//! `total-availability` check what a store must answer during a partition, and `liveness` that it
//! recovers. If no operation was answered, nothing was measured and the verdict is `Unknown`.
//!
//! The module `service` defines the figures.

use crate::algorithms::durability::Act;
use crate::algorithms::service::{
    NO_TIMES, Outage, Recovery, Stretch, asked_by_load, last_heal, stretches,
};
use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, enumerate, ms};
use crate::history::History;
use crate::keyspace::Keyspace;

/// Measures how well clients of a keyspace were served.
pub struct Service {
    keyspace: Keyspace,
}

impl Service {
    /// Measures the operations of clients on `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Service {
        Service { keyspace: keyspace.into() }
    }
}

impl Checker for Service {
    fn name(&self) -> &'static str {
        "service"
    }

    fn check(&self, history: &History) -> Finding {
        let asked = asked_by_load(history, &self.keyspace);
        let answered = asked.iter().filter(|act| act.is_ok()).count();
        let result = if answered == 0 {
            let asked = count(asked.len(), "operation");
            Reason::NothingSucceeded
                .unknown(format!("nothing was measured: {asked} invoked, none answered"))
        } else if !history.has_times() {
            Reason::NoRealTime.unknown(format!("nothing was measured: {NO_TIMES}"))
        } else {
            Ok(figures(history, &asked, answered))
        };
        Finding::of(self.name(), result).in_keyspace(&self.keyspace)
    }
}

/// Formats the figures: `30 of 40 operations answered: 10.0/s healthy (1.0 s), 0.0/s during kill
/// (2.0 s) and 20.0/s healed (1.0 s); longest outage 2000.000 ms, from 1000.000 ms on; …`.
fn figures(history: &History, asked: &[Act<'_>], answered: usize) -> String {
    let rates: Vec<String> = stretches(asked, &history.faults()).iter().map(rate).collect();
    let mut told = vec![format!(
        "{} invoked, {answered} answered: {}",
        count(asked.len(), "operation"),
        enumerate(&rates)
    )];
    told.extend(Outage::longest(asked).map(|outage| {
        format!("longest outage {}, from {} on", ms(outage.length()), ms(outage.from))
    }));
    let healed = last_heal(history).ok();
    told.extend(healed.and_then(|healed| Recovery::of(asked, healed)).map(recovery));
    told.join("; ")
}

/// Formats a rate with one decimal, computed in integers so that every machine gives the same
/// result.
fn rate(stretch: &Stretch) -> String {
    let tenths = |number: u128| format!("{}.{}", number / 10, number % 10);
    let per_second = (stretch.answered as u128 * 10_000_000_000)
        .checked_div(u128::from(stretch.length))
        .map_or_else(|| "—".to_owned(), tenths);
    let seconds = tenths(u128::from(stretch.length) / 100_000_000);
    let when = match stretch.name.as_str() {
        name @ ("healthy" | "healed") => name.to_owned(),
        kinds => {
            let names: Vec<_> = kinds.split(" + ").collect();
            format!("during {}", names.join(" + "))
        }
    };
    format!("{per_second}/s {when} ({seconds} s)")
}

fn recovery(recovery: Recovery) -> String {
    let Some(first) = recovery.first else {
        return "no answer after the last heal".to_owned();
    };
    let all = recovery.all.map_or_else(
        || "but some nodes never answered".to_owned(),
        |all| format!("from every queried node within {}", ms(all)),
    );
    format!("first answer {} after the last heal, {all}", ms(first))
}
