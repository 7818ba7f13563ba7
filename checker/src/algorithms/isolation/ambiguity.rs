//! The reads that several writes could explain, with these writes.
//!
//! Such a read adds no edge to the graph. It leaves a choice of reads-from, which `schedule` makes
//! together with the order of the writes. A part of the history has the read only if it has all of its
//! candidates, so that an execution of the whole is also one of the part.
//!
//! Source: "Fast Verification of Strong Database Isolation", the technical report of `VeriStrong`, §3
//! (hyper-polygraphs).

use std::collections::BTreeSet;

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::evidence::UnorderedWrite;
use super::table::{Access, Table, Txn};
use super::versions::{INITIAL, Repeated};
use crate::ledger::Datum;
use crate::level::{ClientOrder, Isolation, Level};

/// Whether a read under `level` sees all that was acknowledged before its transaction began.
pub(super) fn has_fresh_reads(level: Level) -> bool {
    level.implies(Level { isolation: Isolation::ReadAtomic, order: ClientOrder::RealTime })
}

/// A register with ambiguous reads.
pub(super) struct AmbiguousRegister {
    pub(super) initial: Datum,
    pub(super) repeated: Repeated,
    /// All versions but the initial one, with the readers that name them.
    pub(super) writes: Vec<UnorderedWrite>,
    /// The ambiguous reads, each with whether its transaction goes on to write the register.
    pub(super) reads: Vec<(Access, bool)>,
}

/// A read of a list with repeated elements.
pub(super) struct ListRead {
    pub(super) access: Access,
    /// How many elements of other transactions it shows.
    pub(super) base: usize,
    /// How many elements of its own follow them.
    pub(super) own: usize,
    /// Whether its transaction appends to the list.
    pub(super) is_updater: bool,
}

/// A transaction that may have committed, with its appends to one list.
pub(super) struct Appender {
    pub(super) txn: Txn,
    pub(super) values: SmallVec<Datum, 2>,
    /// Whether it reads its appends back, and so has seen the elements before them.
    pub(super) reads_back: bool,
    /// The first position at which its own reads allow its appends to start, and the last.
    starts: (usize, usize),
}

impl Appender {
    /// Returns `None` if there are no `values`.
    pub(super) fn of(txn: Txn, values: SmallVec<Datum, 2>) -> Option<Appender> {
        let starts = (0, usize::MAX);
        (!values.is_empty()).then_some(Appender { txn, values, reads_back: false, starts })
    }
}

/// A list whose reads are all prefixes of one, in which some elements have several writers.
pub(super) struct AmbiguousList {
    /// The longest read.
    pub(super) elements: Vec<Datum>,
    /// Sorted by transaction.
    pub(super) appenders: Vec<Appender>,
    /// Sorted by their base.
    pub(super) reads: Vec<ListRead>,
    /// The indexes of the appenders, by their first value. The maps are never iterated.
    by_first_value: HashMap<Datum, Vec<usize>>,
    /// The writers of each repeated element.
    repeated: HashMap<Datum, Vec<Txn>>,
}

impl AmbiguousList {
    pub(super) fn of(
        elements: Vec<Datum>,
        mut appenders: Vec<Appender>,
        mut reads: Vec<ListRead>,
        repeated: HashMap<Datum, Vec<Txn>>,
    ) -> AmbiguousList {
        reads.sort_by_key(|read| read.base);
        for read in &reads {
            if let Ok(index) = appenders.binary_search_by_key(&read.access.txn, |it| it.txn) {
                let Appender { starts: (first, last), reads_back, .. } = &mut appenders[index];
                *first = read.base.max(*first);
                *last = if read.own > 0 { read.base.min(*last) } else { *last };
                *reads_back |= read.own > 0;
            }
        }
        let mut by_first_value = HashMap::<_, Vec<_>>::new();
        for (index, appender) in appenders.iter().enumerate() {
            by_first_value.entry(appender.values[0]).or_default().push(index);
        }
        AmbiguousList { elements, appenders, reads, by_first_value, repeated }
    }

    /// Returns the reads with a base of `position`.
    pub(super) fn reads_at(&self, position: usize) -> impl Iterator<Item = &ListRead> {
        let later = &self.reads[self.reads.partition_point(|read| read.base < position)..];
        later.iter().take_while(move |read| read.base == position)
    }

    /// Returns the indexes of the appenders whose first value is the element at `position`.
    pub(super) fn appenders_at(&self, position: usize) -> &[usize] {
        self.by_first_value.get(&self.elements[position]).map_or(&[], Vec::as_slice)
    }

    /// Whether the reads allow the appends of `appender` to start at `position`. Only read uncommitted lets
    /// another transaction see a part of them.
    pub(super) fn fits(&self, appender: &Appender, position: usize, isolation: Isolation) -> bool {
        let is_allowed = |read: &ListRead| match read.own {
            0 => read.base == position || isolation == Isolation::ReadUncommitted,
            _ => read.access.txn == appender.txn,
        };
        let covered = position..position + appender.values.len();
        appender.values.iter().zip(&self.elements[position..]).all(|(own, shown)| own == shown)
            && (appender.starts.0..=appender.starts.1).contains(&position)
            && covered.flat_map(|position| self.reads_at(position)).all(is_allowed)
    }

    /// Returns the writers of each repeated element that `read` shows.
    fn repeated_writers(&self, read: &ListRead) -> impl Iterator<Item = &Vec<Txn>> {
        self.elements[..read.base + read.own].iter().filter_map(|it| self.repeated.get(it))
    }
}

/// The keys with ambiguous reads, each with its index in the table.
#[derive(Default)]
pub(super) struct Ambiguity {
    pub(super) registers: Vec<(usize, AmbiguousRegister)>,
    pub(super) lists: Vec<(usize, AmbiguousList)>,
    /// The reads of the registers and of the lists: the transaction, the index here, and that of the read.
    pub(super) register_reads: Vec<(Txn, u32, u32)>,
    list_reads: Vec<(Txn, u32, u32)>,
}

impl Ambiguity {
    pub(super) fn of(
        registers: Vec<(usize, AmbiguousRegister)>,
        lists: Vec<(usize, AmbiguousList)>,
    ) -> Ambiguity {
        let (mut register_reads, mut list_reads) = (Vec::new(), Vec::new());
        for (index, (_, register)) in (0..).zip(&registers) {
            register_reads.extend((0..).zip(&register.reads).map(|(at, it)| (it.0.txn, index, at)));
        }
        for (index, (_, list)) in (0..).zip(&lists) {
            list_reads.extend((0..).zip(&list.reads).map(|(at, it)| (it.access.txn, index, at)));
        }
        register_reads.sort_unstable();
        list_reads.sort_unstable();
        Ambiguity { registers, lists, register_reads, list_reads }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.registers.is_empty() && self.lists.is_empty()
    }

    /// Returns the indexes of the register and of the read, for each such read of `txn`.
    pub(super) fn register_reads_of(&self, txn: Txn) -> impl Iterator<Item = (usize, usize)> {
        reads_of(&self.register_reads, txn)
    }

    /// Adds to `txns` those that a part needs in order to rule out all sources of one read of a register.
    pub(super) fn add_candidates(
        &self,
        table: &Table<'_>,
        level: Level,
        (register, read): (u32, u32),
        txns: &mut BTreeSet<Txn>,
    ) {
        let AmbiguousRegister { repeated, reads, .. } = &self.registers[register as usize].1;
        let (read, is_fresh) = (&reads[read as usize].0, has_fresh_reads(level));
        txns.extend(repeated.candidates(table, read, is_fresh, usize::MAX, |it| it != INITIAL));
        txns.extend(repeated.overwriter(table, read).filter(|_| is_fresh));
        txns.insert(read.txn);
    }

    /// Returns the ambiguous reads of `txns` whose candidates under `level` are all among them, each with
    /// the index of its key. `txns` must ascend.
    pub(super) fn reads_within(
        &self,
        table: &Table<'_>,
        level: Level,
        txns: &[Txn],
    ) -> Vec<(usize, Access)> {
        let is_outside = |txn: Txn| txn != INITIAL && txns.binary_search(&txn).is_err();
        let mut within = Vec::new();
        for (register, read) in txns.iter().flat_map(|txn| self.register_reads_of(*txn)) {
            let (key, AmbiguousRegister { repeated, reads, .. }) = &self.registers[register];
            let (read, is_fresh) = (&reads[read].0, has_fresh_reads(level));
            if repeated.candidates(table, read, is_fresh, 1, is_outside).next().is_none() {
                within.push((*key, *read));
            }
        }
        for (list, read) in txns.iter().flat_map(|txn| reads_of(&self.list_reads, *txn)) {
            let (key, list) = &self.lists[list];
            let mut writers = list.repeated_writers(&list.reads[read]).flatten().peekable();
            if writers.peek().is_some() && !writers.any(|txn| is_outside(*txn)) {
                within.push((*key, list.reads[read].access));
            }
        }
        within
    }
}

fn reads_of(all: &[(Txn, u32, u32)], txn: Txn) -> impl Iterator<Item = (usize, usize)> {
    let own = all[all.partition_point(|it| it.0 < txn)..].iter().take_while(move |it| it.0 == txn);
    own.map(|(_, key, read)| (*key as usize, *read as usize))
}
