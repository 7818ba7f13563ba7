//! Infers the versions of a register that transactions overwrite.
//!
//! A read shows only one value, so the order of versions is pieced together, from each [`Basis`].
//! It usually stays partial, and `schedule` searches for the rest.
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §5.2.

use hashbrown::HashMap;

use super::writes::Writes;
use super::{Basis, Succession, Version, Versions};
use crate::isolation::misread::{Misread, MisreadKind};
use crate::isolation::step::Action;
use crate::isolation::table::{Access, Key, Table, Txn, Unwritten};
use crate::ledger::Datum;
use crate::level::ClientOrder;
use crate::prose::steps::shown;

struct Register<'a> {
    table: &'a Table<'a>,
    writes: Writes,
    versions: Versions,
    /// Each transaction with a version that it read or wrote, except the initial one.
    uses: Vec<(Txn, usize)>,
}

/// Infers the versions of the register `key`. *Errors* with the reason if nothing can be inferred.
pub(super) fn infer(table: &Table<'_>, key: &Key) -> Result<Versions, String> {
    let writes = Writes::of(table, key)?;
    let mut register = Register { table, writes, versions: Versions::default(), uses: Vec::new() };
    register.add_versions(key)?;
    for steps in key.by_transaction() {
        register.add_steps(steps);
    }
    if !register.order_by_given_versions(key) {
        register.versions.unordered = (1..register.versions.all.len()).collect();
        register.order_by_processes();
        register.order_by_real_time();
    }
    let mut versions = register.versions;
    // Of several bases for one pair, the one that needs the least is kept.
    let all = &mut versions.successions;
    all.sort_by_key(|it| (it.earlier, it.later, it.basis.order(), !it.basis.orders_writers()));
    all.dedup_by_key(|it| (it.earlier, it.later));
    all.sort_by_key(|it| (it.earlier, it.basis.order()));
    Ok(versions)
}

impl Register<'_> {
    /// Adds the initial version, and one for the last write of each transaction.
    fn add_versions(&mut self, key: &Key) -> Result<(), String> {
        let initial = self.initial(key);
        if self.writes.find(initial).is_some_and(|write| !write.has_failed) {
            let value = shown(&self.table.ledger.value(initial));
            return Err(format!(
                "it is written with its initial value {value}, so a read does not show which it saw"
            ));
        }
        let Register { writes, versions, .. } = self;
        versions.all.push(Version::new(None, initial));
        for write in writes.all.iter_mut().filter(|it| !it.has_failed && it.next.is_none()) {
            let later = versions.all.len();
            write.version = Some(later);
            versions.all.push(Version::new(Some(write.access.txn), write.access.value));
            versions.successions.push(Succession { earlier: 0, later, basis: Basis::Initial });
        }
        Ok(())
    }

    /// Returns the initial value. If it is unknown, that is the first one read that no transaction
    /// wrote: with any other, the history would have a garbage read.
    fn initial(&mut self, key: &Key) -> Datum {
        let given = self.table.ledger.initial(None);
        if self.table.unwritten != Unwritten::MaybeInitial {
            return given;
        }
        let unwritten = key.accesses.iter().map(|access| access.value);
        let mut unwritten = unwritten.filter(|value| self.writes.find(*value).is_none());
        match unwritten.next() {
            Some(first) if first != given && unwritten.all(|value| value != given) => {
                let value = shown(&self.table.ledger.value(first));
                self.versions.doubt = Some(format!(
                    "it held {value}, which no transaction wrote; say --initial {value} if all keys began so"
                ));
                first
            }
            _ => given,
        }
    }

    /// Adds the steps of one transaction.
    fn add_steps(&mut self, steps: &[Access]) {
        let written = steps.iter().rfind(|step| step.action == Action::Write);
        let written = written.filter(|step| !self.table.has_failed(step.txn));
        let written = written.and_then(|step| self.writes.find(step.value)?.version);
        let (mut own, mut first) = (None, None);
        for step in steps {
            match (step.action, own) {
                (Action::Read, None) => {
                    let Some(earlier) = self.version_read(step) else { continue };
                    self.versions.add_reader(earlier, step, steps, &mut first);
                    self.uses.extend((earlier > 0).then_some((step.txn, earlier)));
                    let update = |later| Succession { earlier, later, basis: Basis::Update };
                    self.versions.successions.extend(written.map(update));
                }
                (Action::Read, Some(own)) if own != step.value => {
                    let misread = Misread::new(MisreadKind::Internal, step.txn, step.value);
                    let writer = self.writes.find(step.value).map(|write| write.access.txn);
                    self.versions.report(misread.about(own, Datum::Nil).with(writer));
                }
                (Action::Read, Some(_)) => {}
                _ => own = Some(step.value),
            }
        }
        self.uses.extend(written.map(|index| (steps[0].txn, index)));
    }

    /// Returns the version that `read` returned, or reports why it is none of another transaction.
    fn version_read(&mut self, read: &Access) -> Option<usize> {
        if read.value == self.versions.all[0].value {
            return Some(0);
        }
        let misread = |kind, next: Option<Datum>| {
            Misread::new(kind, read.txn, read.value).about(read.value, next.unwrap_or_default())
        };
        let misread = match self.writes.find(read.value) {
            None if self.table.unwritten == Unwritten::Elsewhere => return None,
            None => misread(MisreadKind::Garbage, None),
            Some(write) if write.access.txn == read.txn => misread(MisreadKind::Future, None),
            Some(write) if write.has_failed => {
                misread(MisreadKind::Aborted, None).with([write.access.txn])
            }
            Some(write) if write.next.is_some() => {
                misread(MisreadKind::Intermediate, write.next).with([write.access.txn])
            }
            Some(write) => return write.version,
        };
        self.versions.report(misread);
        None
    }

    /// Orders the versions that the store has numbered, in a reply to their write or else to a read.
    /// Returns whether that orders all of them.
    fn order_by_given_versions(&mut self, key: &Key) -> bool {
        let mut given: Vec<(usize, bool, i64)> = Vec::new();
        for access in &key.accesses {
            let index = || self.writes.find(access.value)?.version;
            if let Some((number, index)) = self.table.version(access).zip(index()) {
                given.push((index, access.action == Action::Read, number));
            }
        }
        given.sort_by_key(|(index, is_read, _)| (*index, *is_read));
        given.dedup_by_key(|(index, ..)| *index);
        given.sort_by_key(|(.., number)| *number);
        let ranks: Vec<_> = given.chunk_by(|a, b| a.2 == b.2).collect();
        for pair in ranks.windows(2) {
            for &(earlier, _, low) in pair[0] {
                let succession = |&(later, _, high): &(usize, bool, i64)| Succession {
                    earlier,
                    later,
                    basis: Basis::Given(low, high),
                };
                self.versions.successions.extend(pair[1].iter().map(succession));
            }
        }
        ranks.len() + 1 == self.versions.all.len()
    }

    fn order_uses(&mut self, order: ClientOrder, first: (Txn, usize), second: (Txn, usize)) {
        let (earlier, later) = (first.1, second.1);
        if earlier != later && first.0 != second.0 {
            let basis = Basis::Clients(order, first.0, second.0);
            self.versions.successions.push(Succession { earlier, later, basis });
        }
    }

    fn order_by_processes(&mut self) {
        let mut last = HashMap::new();
        for second in self.uses.clone() {
            if let Some(first) = last.insert(self.table.entry(second.0).process, second) {
                self.order_uses(ClientOrder::Process, first, second);
            }
        }
    }

    /// Orders each use after those that had been acknowledged when it began. A use is skipped if a
    /// later one of them began after it, because the order then follows from that of the later one.
    fn order_by_real_time(&mut self) {
        let (table, uses) = (self.table, self.uses.clone());
        let entry = |used: &(Txn, usize)| table.entry(used.0);
        let mut ends: Vec<_> = uses.iter().filter(|used| entry(used).is_ok()).copied().collect();
        ends.sort_by_key(|used| entry(used).completed);
        let (mut ends, mut latest) = (ends.into_iter().peekable(), Vec::new());
        for second in uses {
            while let Some(ended) = ends.next_if(|first| entry(first).precedes(entry(&second))) {
                latest.retain(|first| !entry(first).precedes(entry(&ended)));
                latest.push(ended);
            }
            for first in &latest {
                self.order_uses(ClientOrder::RealTime, *first, second);
            }
        }
    }
}
