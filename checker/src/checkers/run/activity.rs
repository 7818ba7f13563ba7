//! Checks that the history has operations whose results could have been wrong.
//!
//! A run in which no operation succeeded keeps every promise and proves nothing. The same is true
//! if all reads failed, or all updates, or nothing was read. This checker never reports `Invalid`: it reports `Unknown`
//! in these cases, in which the other checkers would report `Valid` for lack of evidence.
//!
//! A transaction counts as a read if one of its steps reads, and as an update if one does not.

use std::collections::BTreeMap;

use super::observation::{is_read, may_show_update};
use crate::event::Function;
use crate::finding::{Checker, Finding, Needs};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, grouped};
use crate::histories::results::has_result;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::{FailedCas, Taken};
use crate::operation::Operation;

/// Checks whether clients of a keyspace were served at all.
pub struct Activity {
    keyspace: Keyspace,
    taken: Option<Taken>,
    needs_updates: bool,
    counts_replica_reads: bool,
    failed_cas: FailedCas,
}

impl Activity {
    /// Checks the clients of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Activity {
        Activity {
            keyspace: keyspace.into(),
            taken: None,
            needs_updates: false,
            counts_replica_reads: true,
            failed_cas: FailedCas::DidNotHappen,
        }
    }

    /// Also reports `Unknown` if there were updates and none was acknowledged. A short history of a
    /// single update can be like that; in a whole run, the client or the store does not work.
    #[must_use]
    pub fn needing_updates(self) -> Activity {
        Activity { needs_updates: true, ..self }
    }

    /// Does not accept local replica reads in place of ordinary ones, for properties that ignore them.
    #[must_use]
    pub(crate) fn needing_ordinary_reads(self) -> Activity {
        Activity { counts_replica_reads: false, ..self }
    }

    /// Says whether a failed compare-and-set counts as a read.
    #[must_use]
    pub(crate) fn where_failed_cas(self, failed_cas: FailedCas) -> Activity {
        Activity { failed_cas, ..self }
    }

    /// Also names the guessed model of the keys in the summary.
    #[must_use]
    pub fn taking(self, taken: Taken) -> Activity {
        Activity { taken: Some(taken), ..self }
    }

    /// Returns why no operation could have shown that an update was lost, if so.
    fn blindness(&self, history: &History, seen: &Seen) -> Option<&'static str> {
        // In an etcd report, every reply has a revision.
        if seen.has_observing_update || history.etcd_report().is_some() {
            return None;
        }
        let ledger = history.ledger();
        let is_counted = |(entry, number): &(&Entry, u32)| {
            self.keyspace.covers(ledger.key(entry))
                && (*ledger.function(entry) != Function::ReadReplica
                    || self.counts_replica_reads
                    || is_ordinary(ledger.version(*number)))
        };
        let entries = || ledger.entries().iter().zip(0..).filter(is_counted).map(|it| it.0);
        if seen.reads.asked == 0 && !entries().any(|it| is_read(ledger.function(it))) {
            return Some("none of them reads");
        }
        (seen.updates.asked > 0 && !may_show_update(ledger, entries()))
            .then_some("no read was answered after an update of its key had begun")
    }

    /// Returns the error that most operations ended with, if any did with one. Replica reads
    /// are left out: they come last, and their errors are often consequences of the clients'.
    fn most_frequent_error<'h>(&self, history: &'h History) -> Option<&'h str> {
        let mut counts = BTreeMap::<&str, usize>::new();
        let is_ours = |key: Option<&str>| key.is_none_or(|key| self.keyspace.covers(key));
        for operation in history.operations().iter().filter(|it| is_ours(it.key.as_deref())) {
            if let Some(error) = &operation.error
                && operation.f != Function::ReadReplica
            {
                *counts.entry(error).or_default() += 1;
            }
        }
        counts.into_iter().max_by_key(|(_, count)| *count).map(|(error, _)| error)
    }
}

impl Checker for Activity {
    fn name(&self) -> &'static str {
        "activity"
    }

    fn needs(&self) -> Needs {
        Needs { checks_activity: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let seen = Seen::of(history.ledger(), &self.keyspace, self.failed_cas);
        let asked = count(seen.all.asked, "operation");
        let result = if let Some(why) = seen.idle(self.needs_updates) {
            let errors = self.most_frequent_error(history);
            let errors = errors.map_or_default(|error| format!("; most often: {error}"));
            Reason::NothingSucceeded
                .unknown(format!("nothing was checked: {asked} invoked, {why}{errors}"))
        } else if let Some(why) = self.blindness(history, &seen) {
            Reason::NoReads.unknown(format!("nothing was checked: {asked} invoked, and {why}"))
        } else if seen.has_transactions {
            Ok(format!("{asked} invoked, {} acknowledged", grouped(seen.all.ok)))
        } else {
            let (updates, reads) =
                (count(seen.all.ok - seen.reads.ok, "update"), count(seen.reads.ok, "read"));
            Ok(format!("{asked} invoked, {updates} and {reads} acknowledged"))
        };
        let taken =
            self.taken.map_or_default(|it| format!("; inferred model: {it}; override with -m"));
        let result = result.map(|it| it + &taken).map_err(|it| it.followed_by(&taken));
        Finding::of(self.name(), result).in_keyspace(&self.keyspace)
    }
}

/// How many operations of one kind were invoked, and how they ended.
#[derive(Default)]
struct Sort {
    asked: usize,
    ok: usize,
    failed: usize,
}

impl Sort {
    fn add(&mut self, ledger: &Ledger, entry: &Entry) {
        self.asked += 1;
        self.ok += usize::from(entry.is_ok());
        self.failed += usize::from(ledger.was_declined(entry));
    }
}

/// The operations of clients, and how they ended.
#[derive(Default)]
struct Seen {
    all: Sort,
    reads: Sort,
    updates: Sort,
    /// The acknowledged reads that returned nil.
    nil_reads: usize,
    /// Whether an ordinary final read returned a value.
    has_final_value: bool,
    /// Whether the outcome of an operation other than a read shows something of the state.
    has_observing_update: bool,
    /// If there are transactions, `reads` and `updates` count steps, until one of each was acknowledged.
    has_transactions: bool,
}

/// Whether `version` marks a replica read that was an ordinary one.
fn is_ordinary(version: Option<&str>) -> bool {
    version.is_some_and(|it| it == Operation::ORDINARY_READ || it.starts_with("INFERRED"))
}

/// Whether `entry` is neither a read nor a transaction, and its outcome depends on the state.
fn observes_state(ledger: &Ledger, entry: &Entry, failed_cas: FailedCas) -> bool {
    match ledger.function(entry) {
        Function::Txn => false,
        function if is_read(function) => false,
        Function::Cas if ledger.was_declined(entry) => failed_cas == FailedCas::ObservedDifference,
        Function::Cas | Function::Acquire | Function::Release | Function::Generate => entry.is_ok(),
        _ => has_result(ledger, entry),
    }
}

impl Seen {
    fn of(ledger: &Ledger, keyspace: &Keyspace, failed_cas: FailedCas) -> Seen {
        let (mut seen, mut others) = (Seen::default(), Sort::default());
        // In the order of the file: key by key, nearly every entry would be a cache miss.
        let entries = ledger.entries().iter().zip(0..);
        for (entry, number) in entries.filter(|(entry, _)| keyspace.covers(ledger.key(entry))) {
            seen.has_observing_update =
                seen.has_observing_update || observes_state(ledger, entry, failed_cas);
            match ledger.function(entry) {
                Function::ReadReplica => {
                    seen.has_final_value |= entry.replied().is_some_and(|it| it != Datum::Nil)
                        && is_ordinary(ledger.version(number));
                    continue;
                }
                Function::Txn => seen.add_transaction(ledger, entry),
                Function::Read | Function::Dequeue | Function::Drain => {
                    seen.reads.add(ledger, entry);
                    seen.nil_reads += usize::from(entry.is_ok() && entry.reply == Datum::Nil);
                }
                function if is_read(function) => seen.reads.add(ledger, entry),
                Function::Other(_) => others.add(ledger, entry),
                _ => seen.updates.add(ledger, entry),
            }
            seen.all.add(ledger, entry);
        }
        if seen.updates.asked > 0 {
            // An acknowledged `init` must not hide that every write failed.
            return seen;
        }
        // The outcome of an operation without a model may depend on anything.
        let has_observing_update = seen.has_observing_update || others.ok > 0;
        Seen { has_observing_update, updates: others, ..seen }
    }

    fn add_transaction(&mut self, ledger: &Ledger, entry: &Entry) {
        self.has_transactions = true;
        if self.reads.ok > 0 && self.updates.ok > 0 {
            return;
        }
        let words = ledger.words();
        let steps = [entry.argument, entry.reply].map(|it| words.members(it).unwrap_or_default());
        for step in steps.into_iter().flatten() {
            let is_read = matches!(words.members(*step), Some([Datum::Text(name) | Datum::Literal(name), ..])
                if matches!(words.str(*name), "r" | ":r" | "read" | ":read" | "select" | ":select" | "poll" | ":poll"));
            if is_read { &mut self.reads } else { &mut self.updates }.add(ledger, entry);
        }
    }

    /// Returns why nothing can be concluded from the history, if so.
    fn idle(&self, needs_updates: bool) -> Option<&'static str> {
        if self.all.ok == 0 {
            Some("none acknowledged")
        } else if self.reads.asked > 0 && self.reads.ok == 0 {
            Some("and no read was answered")
        } else if self.updates.asked > 0 && self.updates.failed == self.updates.asked {
            Some("and every update failed")
        } else if self.updates.asked > 0
            && self.updates.ok == 0
            && (needs_updates || self.updates.asked > 1 && self.nil_reads == self.reads.asked)
        {
            Some("and no update was acknowledged")
        } else if needs_updates
            && self.updates.ok > 0
            && !self.has_final_value
            && self.nil_reads == self.reads.ok
            && self.reads.ok < self.reads.asked
        {
            // Typical of a client that fails to parse values.
            Some("and every read failed or returned nil")
        } else {
            None
        }
    }
}
