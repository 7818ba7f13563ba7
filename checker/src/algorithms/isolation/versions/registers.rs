//! Infers the versions of a register that transactions overwrite.
//!
//! A read shows only one value, so the order of versions is pieced together, from each [`Basis`].
//! It usually stays partial, and `schedule` searches for the rest.
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §5.2.

use hashbrown::HashMap;

use super::repeated::Repeated;
use super::writes::Writes;
use super::{Basis, Succession, Version, Versions};
use crate::algorithms::isolation::misread::{Misread, MisreadKind};
use crate::algorithms::isolation::step::Action;
use crate::algorithms::isolation::table::{Access, Key, Table, Txn, Unwritten};
use crate::gaps::reason::Reason;
use crate::histories::prose::steps::shown;
use crate::ledger::Datum;
use crate::level::ClientOrder;

/// How many writes of a repeated value a counterexample lists.
const WRITERS_SHOWN: usize = 6;

/// The most successors in real time of one use of a version.
const SUCCESSORS_PER_USE: usize = 8;

struct Register<'a> {
    table: &'a Table<'a>,
    key: &'a Key,
    writes: Writes,
    /// Built for the first read that several writes could explain.
    repeated: Option<Repeated>,
    versions: Versions,
    /// Each transaction with a version that it read or wrote, except the initial one.
    uses: Vec<(Txn, usize)>,
}

/// Infers the versions of the register `key`.
pub(super) fn infer(table: &Table<'_>, key: &Key, needs_anti_dependencies: bool) -> Versions {
    let (writes, versions) = (Writes::of(table, key), Versions::default());
    let mut register = Register { table, key, writes, repeated: None, versions, uses: Vec::new() };
    register.versions.reads.reserve(key.accesses.len() - register.writes.all.len());
    register.add_versions();
    if needs_anti_dependencies {
        let initial = |later| Succession { earlier: 0, later, basis: Basis::Initial };
        register.versions.successions.extend((1..register.versions.all.len()).map(initial));
    }
    let mut next = 1;
    for steps in key.by_transaction() {
        let has_version =
            register.versions.all.get(next).is_some_and(|it| it.writer == Some(steps[0].txn));
        register.add_steps(steps, has_version.then_some(next));
        next += usize::from(has_version);
    }
    let is_ordered = register.order_by_given_versions();
    if !needs_anti_dependencies {
        register.versions.successions.retain(|it| it.basis.orders_writers());
    } else if !is_ordered {
        register.versions.unordered = (1..register.versions.all.len()).collect();
        register.order_by_processes();
        if table.has_real_time() {
            register.order_by_real_time();
        }
    }
    let Register { mut versions, repeated, .. } = register;
    versions.repeated = repeated.filter(|_| !versions.ambiguous.is_empty()).map(Box::new);
    // Of several bases for one pair, the one that needs the least is kept.
    let all = &mut versions.successions;
    all.sort_by_key(|it| (it.earlier, it.later, it.basis.order(), !it.basis.orders_writers()));
    all.dedup_by_key(|it| (it.earlier, it.later));
    all.sort_by_key(|it| (it.earlier, it.basis.order()));
    versions
}

impl Register<'_> {
    /// Adds the initial version, and one for the last write of each transaction.
    fn add_versions(&mut self) {
        let Register { writes, versions, .. } = self;
        versions.all.reserve(writes.all.len() + 1);
        versions.all.push(Version::new(None, self.key.initial));
        for write in writes.all.iter_mut().filter(|it| !it.has_failed && it.next.is_none()) {
            let later = versions.all.len();
            write.version = Some(later);
            versions.all.push(Version::new(Some(write.access.txn), write.access.value));
        }
    }

    /// Adds the steps of one transaction, which wrote the version `written`.
    fn add_steps(&mut self, steps: &[Access], written: Option<usize>) {
        let (mut own, omitted) = (None, self.versions.omitted.len());
        for step in steps {
            match (step.action, own) {
                (Action::Read, None) => {
                    let Some(earlier) = self.version_read(step) else { continue };
                    self.versions.add_reader(earlier, step, steps);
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
        if self.versions.omitted.len() > omitted {
            let reads = self.versions.omitted[omitted..].iter();
            let reads = reads.filter(|it| self.key.maybe_initial.binary_search(&it.value).is_err());
            self.versions.ambiguous.extend(reads.map(|read| (*read, written.is_some())));
            self.compare_values(steps);
        }
    }

    /// Reports reads of one transaction that differ, whichever writes they saw.
    fn compare_values(&mut self, steps: &[Access]) {
        let (first, mut reads) = (steps[0].value, steps.iter().take_while(|step| !step.is_write()));
        if let Some(read) = reads.find(|read| read.value != first) {
            let misread = Misread::new(MisreadKind::NonRepeatable, read.txn, read.value);
            let writers = self.writers(first).chain(self.writers(read.value));
            self.versions.report(misread.about(first, read.value).with(writers));
        }
    }

    /// Returns the first few transactions that wrote `value`, for a counterexample.
    fn writers(&self, value: Datum) -> impl Iterator<Item = Txn> {
        self.writes.find_all(value).take(WRITERS_SHOWN).map(|write| write.access.txn)
    }

    /// Returns the version that `read` returned, or records why it names none of another transaction.
    fn version_read(&mut self, read: &Access) -> Option<usize> {
        if !self.writes.has_repeats()
            && read.value != self.key.initial
            && self.key.maybe_initial.is_empty()
            && let Some(write) = self.writes.find(read.value)
            && write.version.is_some()
            && write.access.txn != read.txn
        {
            return write.version;
        }
        let mut others = self.writes.find_all(read.value).filter(|it| it.access.txn != read.txn);
        let writes = [others.next().copied(), others.next().copied()];
        drop(others);
        let is_initial = read.value == self.key.initial;
        let sources = writes.iter().flatten().filter(|write| write.version.is_some()).count();
        if sources + usize::from(is_initial) > 1
            || self.key.maybe_initial.binary_search(&read.value).is_ok()
        {
            return self.repeated_version_read(read);
        }
        if is_initial {
            return Some(0);
        }
        let misread = |kind, next: Option<Datum>| {
            Misread::new(kind, read.txn, read.value).about(read.value, next.unwrap_or_default())
        };
        let misread = match writes[0].as_ref().or_else(|| self.writes.find(read.value)) {
            None if self.key.unwritten == Unwritten::Elsewhere => return None,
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

    /// Returns the version that `read` returned among several with its value, if that can be told.
    fn repeated_version_read(&mut self, read: &Access) -> Option<usize> {
        let repeated =
            self.repeated.get_or_insert_with(|| Repeated::of(self.table, self.key, &self.writes));
        if let Some(version) = repeated.numbered_version(self.table, read) {
            return Some(version);
        }
        if let Some((writer, value)) = repeated.missed_write(self.table, read) {
            let misread = Misread::new(MisreadKind::Stale, read.txn, read.value);
            let misread = misread.about(read.value, value).with([writer]);
            self.versions.report(misread.with(self.writers(read.value)));
        }
        self.versions.omitted.push(*read);
        if self.key.maybe_initial.binary_search(&read.value).is_ok() {
            self.versions.doubt.get_or_insert_with(|| {
                let text = shown(&self.table.ledger.value(read.value));
                Reason::InitialValue.because(format!(
                    "it may have held {text} before that was written; pass --initial {text} if all keys \
                     started with that value, or --initial nil"
                ))
            });
        }
        None
    }

    /// Orders the versions that the store has numbered, in a reply to their write or else to a read.
    /// Returns whether that orders all of them.
    fn order_by_given_versions(&mut self) -> bool {
        if !self.key.accesses.iter().any(|access| access.has_version) {
            return self.versions.all.len() == 1;
        }
        let writes =
            self.writes.all.iter().filter_map(|write| Some((&write.access, write.version?)));
        let is_unique = |value| {
            value != self.key.initial
                && !self.writes.is_repeated(value)
                && self.key.maybe_initial.binary_search(&value).is_err()
        };
        let reads = self
            .key
            .accesses
            .iter()
            .filter(|it| it.has_version && !it.is_write() && is_unique(it.value));
        let reads = reads.filter_map(|read| Some((read, self.writes.find(read.value)?.version?)));
        let numbered = |(access, index): (&Access, usize)| {
            Some((index, !access.is_write(), self.table.version(access)?))
        };
        let mut given: Vec<(usize, bool, i64)> = writes.chain(reads).filter_map(numbered).collect();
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
    ///
    /// With many clients that would still be too many. So a use gets only its first few successors, and the
    /// one that ends first. Fewer edges leave more to the search, and change no verdict.
    fn order_by_real_time(&mut self) {
        let (table, uses) = (self.table, self.uses.clone());
        let entry = |used: &(Txn, usize)| table.entry(used.0);
        let mut ends: Vec<_> = uses.iter().filter(|used| entry(used).is_ok()).copied().collect();
        ends.sort_by_key(|used| entry(used).completed);
        // Of the ends, `skipped..ended` have no acknowledged successor, and `full..ended` room for more.
        let (mut skipped, mut full, mut ended, mut ended_at) = (0, 0, 0, Vec::new());
        for (index, second) in uses.into_iter().enumerate() {
            while let Some(end) = ends.get(ended).filter(|it| entry(it).precedes(entry(&second))) {
                while entry(&ends[skipped]).precedes(entry(end)) {
                    if skipped < full {
                        self.order_uses(ClientOrder::RealTime, ends[skipped], *end);
                    }
                    skipped += 1;
                }
                ended_at.push(index);
                ended += 1;
            }
            full +=
                ended_at[full..].iter().take_while(|at| **at + SUCCESSORS_PER_USE <= index).count();
            for first in &ends[skipped.max(full)..ended] {
                self.order_uses(ClientOrder::RealTime, *first, second);
            }
        }
    }
}
