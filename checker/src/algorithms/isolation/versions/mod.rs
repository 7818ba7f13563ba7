//! What the steps on one key reveal: its versions, their readers, and which follows which.
//!
//! A read names the transaction that it saw if only one wrote its value. Any other read is *ambiguous*. It is
//! left out of the versions, which can hide an anomaly but never causes one, and is kept for the search.
//!
//! A transaction of unknown outcome is treated as committed. That raises no false alarm: unless some
//! read shows one of its writes, no version follows one of its own, so no cycle passes through it.

mod lists;
mod registers;
mod repeated;
mod writes;

use hashbrown::HashMap;
use smallvec::SmallVec;

pub(super) use self::repeated::{INITIAL, Repeated};
use super::ambiguity::AmbiguousList;
use super::misread::{Misread, MisreadKind};
use super::table::{Access, Key, Table, Txn};
use crate::gaps::reason::{Reason, Undecided};
use crate::ledger::{Datum, Text};
use crate::level::ClientOrder;

/// One state of a key.
#[derive(Clone, Debug)]
pub(super) struct Version {
    /// `None` for the initial version.
    pub(super) writer: Option<Txn>,
    /// The value of a register, or the last element of a list.
    pub(super) value: Datum,
    /// The transactions that read this version before they changed the key, ascending.
    pub(super) readers: SmallVec<Txn, 4>,
    /// The first reader that also changed the key.
    pub(super) updater: Option<Txn>,
    /// The transaction that read this version of a list with its own appends behind it.
    pub(super) read_back_by: Option<Txn>,
}

impl Version {
    fn new(writer: Option<Txn>, value: Datum) -> Version {
        Version { writer, value, readers: SmallVec::new(), updater: None, read_back_by: None }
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
    pub(super) doubt: Option<Undecided>,
    /// Each read that shows a version of another transaction, with the index of that version.
    pub(super) reads: Vec<(Access, usize)>,
    /// The reads that name no version, because several writes could explain them.
    pub(super) omitted: Vec<Access>,
    /// For a register with such reads, its writes.
    pub(super) repeated: Option<Box<Repeated>>,
    /// Those of its reads that only known writes explain, each with whether its transaction writes it.
    pub(super) ambiguous: Vec<(Access, bool)>,
    /// For a list with such reads, what they show, unless that rules out read committed.
    pub(super) list: Option<Box<AmbiguousList>>,
    /// Whether such a read of a list may show elements that were rolled back.
    pub(super) may_be_dirty: bool,
}

/// The versions of the keys of one table, each inferred on first use. Never iterated.
#[derive(Default)]
pub(super) struct VersionCache(HashMap<(Option<Text>, Datum), Versions>);

impl VersionCache {
    /// Returns the versions of `key`. *Requires* the same `table` in every call.
    pub(super) fn get(&mut self, table: &Table<'_>, key: &Key) -> &Versions {
        self.0.entry((key.database, key.name)).or_insert_with(|| Versions::of(table, key))
    }
}

impl Versions {
    /// Infers the versions of `key`.
    pub(super) fn of(table: &Table<'_>, key: &Key) -> Versions {
        Versions::infer(table, key, table.needs_anti_dependencies)
    }

    /// Infers the versions of `key`. Without `needs_anti_dependencies`, a register gets only the
    /// successions that order its writers, which is several times faster.
    pub(super) fn infer(table: &Table<'_>, key: &Key, needs_anti_dependencies: bool) -> Versions {
        let mut versions = if key.is_list {
            let doubted = |why| Versions {
                doubt: Some(Reason::UnsupportedOperation.because(why)),
                ..Versions::default()
            };
            lists::infer(table, key).unwrap_or_else(doubted)
        } else {
            registers::infer(table, key, needs_anti_dependencies)
        };
        versions.doubt = key.doubt.clone().or(versions.doubt);
        versions
    }

    fn report(&mut self, misread: Misread) {
        if self.misreads.iter().all(|known| known.kind != misread.kind) {
            self.misreads.push(misread);
        }
    }

    /// Records that `read` shows version `index` of another transaction.
    fn add_read(&mut self, index: usize, read: &Access) {
        if let Some(&(previous, earlier)) = self.reads.last()
            && previous.txn == read.txn
            && earlier != index
        {
            let writers = [earlier, index].map(|index| self.all[index].writer);
            let misread = Misread::new(MisreadKind::NonRepeatable, read.txn, read.value);
            self.report(
                misread.about(previous.value, read.value).with(writers.into_iter().flatten()),
            );
        }
        self.reads.push((*read, index));
    }

    /// Records that `read` returned version `index` before its transaction changed the key. `steps` are
    /// all steps of that transaction on this key.
    fn add_reader(&mut self, index: usize, read: &Access, steps: &[Access]) {
        self.add_read(index, read);
        let version = &mut self.all[index];
        if version.readers.last() == Some(&read.txn) {
            return;
        }
        version.readers.push(read.txn);
        if steps.iter().any(Access::is_write) {
            let (first, writer) = (*version.updater.get_or_insert(read.txn), version.writer);
            if first != read.txn {
                let misread = Misread::new(MisreadKind::LostUpdate, first, read.value);
                self.report(misread.with([read.txn]).with(writer));
            }
        }
    }
}
