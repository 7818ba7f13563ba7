//! What the steps on one key reveal: its versions, their readers, and which follows which.
//!
//! Every value must be written only once. Then a read names the transaction that it saw.
//!
//! A transaction of unknown outcome is treated as committed. That raises no false alarm: unless some
//! read shows one of its writes, no version follows one of its own, so no cycle passes through it.

mod lists;
mod registers;
mod writes;

use smallvec::SmallVec;

use super::misread::{Misread, MisreadKind};
use super::step::Action;
use super::table::{Access, Key, Table, Txn};
use crate::ledger::Datum;
use crate::level::ClientOrder;

/// One state of a key.
#[derive(Clone, Debug)]
pub(super) struct Version {
    /// `None` for the initial version.
    pub(super) writer: Option<Txn>,
    /// The value of a register, or the last element of a list.
    pub(super) value: Datum,
    /// The transactions that read this version before they changed the key, ascending.
    pub(super) readers: SmallVec<[Txn; 4]>,
}

impl Version {
    fn new(writer: Option<Txn>, value: Datum) -> Version {
        Version { writer, value, readers: SmallVec::new() }
    }
}

/// Why one version is known to come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Basis {
    /// A read of a list has the earlier element, and the later one behind it or not at all.
    List,
    /// The earlier version is the initial one of a register.
    Initial,
    /// The writer of the later version had read the earlier one.
    Update,
    /// The store gave the versions these numbers.
    Given(i64, i64),
    /// The first transaction used the earlier version and the second the later one, in this order.
    Clients(ClientOrder, Txn, Txn),
}

impl Basis {
    /// Returns the order of clients that the store must respect for this basis to hold.
    pub(super) fn order(self) -> ClientOrder {
        match self {
            Basis::Clients(order, ..) => order,
            _ => ClientOrder::Any,
        }
    }

    /// Whether this basis holds at every isolation, and so orders the two writers. The others hold
    /// where reads come from snapshots, and only order readers before the later writer.
    pub(super) fn orders_writers(self) -> bool {
        matches!(self, Basis::List | Basis::Given(..))
    }
}

/// Two versions, by their indexes, of which one comes before the other.
#[derive(Clone, Copy, Debug)]
pub(super) struct Succession {
    pub(super) earlier: usize,
    pub(super) later: usize,
    pub(super) basis: Basis,
}

/// All that is known about the versions of one key.
#[derive(Default)]
pub(super) struct Versions {
    /// The first is the initial version.
    pub(super) all: Vec<Version>,
    /// Sorted by the earlier version, then by the order that the basis needs.
    pub(super) successions: Vec<Succession>,
    /// The versions whose order among each other is not fully known.
    pub(super) unordered: Vec<usize>,
    /// The first anomaly of each kind.
    pub(super) misreads: Vec<Misread>,
    /// Why the key cannot be called valid, although it may have no anomaly.
    pub(super) doubt: Option<String>,
    /// For each version that a transaction read before it changed the key, that transaction.
    updates: Vec<(usize, Txn, Datum)>,
}

impl Versions {
    /// Infers the versions of `key`.
    pub(super) fn of(table: &Table<'_>, key: &Key) -> Versions {
        let has = |action| key.accesses.iter().any(|access| access.action == action);
        let is_list = |access: &Access| matches!(access.value, Datum::List(_));
        let inferred = match (has(Action::Append), has(Action::Write)) {
            (true, true) => Err("it is both appended to and overwritten".to_owned()),
            (true, false) => lists::infer(table, key),
            (false, false) if key.accesses.iter().any(is_list) => lists::infer(table, key),
            (false, _) => registers::infer(table, key),
        };
        match inferred {
            Ok(mut versions) => {
                versions.find_lost_update();
                versions
            }
            Err(doubt) => Versions { doubt: Some(doubt), ..Versions::default() },
        }
    }

    fn report(&mut self, misread: Misread) {
        if self.misreads.iter().all(|known| known.kind != misread.kind) {
            self.misreads.push(misread);
        }
    }

    /// Records that `read` returned version `index` of another transaction. `steps` are all steps of
    /// the reader on this key, and `first` is its first such read, which this call maintains.
    fn add_reader(
        &mut self,
        index: usize,
        read: &Access,
        steps: &[Access],
        first: &mut Option<(usize, Datum)>,
    ) {
        let (earlier, value) = *first.get_or_insert((index, read.value));
        if earlier != index {
            let writers = [earlier, index].map(|index| self.all[index].writer);
            let misread = Misread::new(MisreadKind::NonRepeatable, read.txn, read.value);
            self.report(misread.about(value, read.value).with(writers.into_iter().flatten()));
        }
        if self.all[index].readers.last() != Some(&read.txn) {
            self.all[index].readers.push(read.txn);
            if steps.iter().any(Access::is_write) {
                self.updates.push((index, read.txn, read.value));
            }
        }
    }

    fn find_lost_update(&mut self) {
        self.updates.sort_unstable();
        if let Some(&[(index, first, read), (_, second, _)]) =
            self.updates.windows(2).find(|pair| pair[0].0 == pair[1].0)
        {
            let misread = Misread::new(MisreadKind::LostUpdate, first, read).with([second]);
            self.report(misread.with(self.all[index].writer));
        }
    }
}
