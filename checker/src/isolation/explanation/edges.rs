//! Finds out why an edge of a cycle exists, and says it.
//!
//! The graph stores no reasons, because few edges ever need one. The versions of the keys that both
//! transactions use are inferred again instead.

use super::{Cast, key_name};
use crate::finding::{Dependency, DependencyKind};
use crate::isolation::graph::Link;
use crate::isolation::step::Action;
use crate::isolation::table::{Access, Key, Table, Txn};
use crate::isolation::versions::{Basis, Succession, Version, Versions};
use crate::ledger::Datum;
use crate::level::ClientOrder;

/// Why an edge exists.
pub(super) struct Reason<'t> {
    link: Link,
    /// `None` for the order of clients.
    on_key: Option<OnKey<'t>>,
}

/// The versions behind an edge.
struct OnKey<'t> {
    key: &'t Key,
    /// The version that the earlier transaction wrote, or read.
    earlier: Version,
    /// The version that the later transaction wrote, and why it is later. `None` for `wr`.
    later: Option<(Version, Basis)>,
    /// The read that shows the edge, if one does.
    read: Option<Access>,
}

impl<'t> Reason<'t> {
    /// Finds the reason for `link`. Reads of the transactions in `cycle` are preferred as evidence.
    pub(super) fn of(table: &'t Table<'t>, cycle: &[Txn], link: Link) -> Reason<'t> {
        if matches!(link.edge.kind, DependencyKind::Process | DependencyKind::RealTime) {
            return Reason { link, on_key: None };
        }
        let is_shared = |key: &&Key| key.is_used_by(link.edge.from) && key.is_used_by(link.to);
        let mut shared = table.keys.iter().filter(is_shared);
        let on_key = shared.find_map(|key| OnKey::of(table, key, cycle, link));
        Reason { link, on_key: Some(on_key.expect("the edge was inferred from one of these keys")) }
    }

    /// Returns the transactions that show the edge, besides its ends.
    pub(super) fn supporters(&self) -> Vec<Txn> {
        let Some(OnKey { earlier, later, read, .. }) = &self.on_key else { return Vec::new() };
        let mut txns: Vec<Txn> = read.iter().map(|read| read.txn).collect();
        match later {
            Some((_, Basis::List)) | None => {}
            Some((_, Basis::Clients(_, first, second))) => {
                txns.extend([*first, *second].into_iter().chain(earlier.writer));
            }
            Some(_) => txns.extend(earlier.writer),
        }
        txns
    }

    pub(super) fn tell(&self, cast: &Cast<'_>) -> Dependency {
        let (from, to, kind) = (self.link.edge.from, self.link.to, self.link.edge.kind);
        let because = match &self.on_key {
            Some(on_key) => on_key.tell(cast, self.link),
            None => in_order(cast, self.link.edge.order, from, to),
        };
        let key = self.on_key.as_ref().map(|on_key| cast.show(on_key.key.name));
        Dependency { from: cast.line(from), to: cast.line(to), kind, key, because }
    }
}

impl<'t> OnKey<'t> {
    fn of(table: &Table<'_>, key: &'t Key, cycle: &[Txn], link: Link) -> Option<OnKey<'t>> {
        let (from, to, versions) = (link.edge.from, link.to, Versions::of(table, key));
        let reads = |version: &Version| {
            let value = version.value;
            key.accesses.iter().filter(move |access| shows(table, access, value))
        };
        if link.edge.kind == DependencyKind::WriteRead {
            let is_read = |it: &&Version| it.writer == Some(from) && it.readers.contains(&to);
            let earlier = versions.all.iter().find(is_read)?.clone();
            let read = reads(&earlier).find(|read| read.txn == to).copied();
            return Some(OnKey { key, earlier, later: None, read });
        }
        let is_of_writers = link.edge.kind == DependencyKind::WriteWrite;
        let succession = versions.successions.iter().find(|it: &&Succession| {
            let earlier = &versions.all[it.earlier];
            versions.all[it.later].writer == Some(to)
                && it.basis.order() == link.edge.order
                && if is_of_writers {
                    earlier.writer == Some(from) && it.basis.orders_writers()
                } else {
                    earlier.readers.contains(&from)
                }
        })?;
        let [earlier, later] =
            [succession.earlier, succession.later].map(|at| versions.all[at].clone());
        let lacks_later = |read: &&Access| !shows(table, read, later.value);
        let read = match (is_of_writers, succession.basis) {
            (true, Basis::List) => {
                let is_ordered = |read: &&Access| {
                    let list = table.ledger.words().members(read.value).unwrap_or_default();
                    let mut before = list.iter().take_while(|it| **it != earlier.value);
                    before.all(|element| *element != later.value)
                };
                let is_outside = |read: &Access| !cycle.contains(&read.txn);
                let reads = reads(&earlier).filter(is_ordered);
                reads.min_by_key(|read| (is_outside(read), lacks_later(read)))
            }
            // Only a read shows that a writer without an answer committed.
            (true, _) => reads(&earlier).next().filter(|_| !table.entry(from).is_ok()),
            (false, _) => {
                let is_own = |read: &&Access| read.txn == from && read.action == Action::Read;
                key.accesses.iter().filter(is_own).find(lacks_later)
            }
        };
        let read = read.copied();
        Some(OnKey { key, earlier, later: Some((later, succession.basis)), read })
    }

    fn tell(&self, cast: &Cast<'_>, link: Link) -> String {
        let (from, to) = (cast.label(link.edge.from), cast.label(link.to));
        let (name, old) = (key_name(cast.table, self.key), cast.show(self.earlier.value));
        let is_list = self.key.accesses.iter().any(|access| access.action == Action::Append);
        let read = self.read.map(|read| {
            format!("{} read {} from {name}", cast.label(read.txn), cast.show(read.value))
        });
        let read = read.unwrap_or_default();
        let Some((later, basis)) = &self.later else {
            let wrote = if is_list { format!("appended {old}") } else { "wrote it".to_owned() };
            return format!("{read}, and {from} {wrote}");
        };
        let new = cast.show(later.value);
        match (link.edge.kind, *basis) {
            (DependencyKind::WriteWrite, Basis::List) => {
                let has_both = self.read.is_some_and(|it| shows(cast.table, &it, later.value));
                let relation = if has_both { "before" } else { "but not yet" };
                format!("{read}, with the {old} of {from} {relation} the {new} of {to}")
            }
            (DependencyKind::WriteWrite, Basis::Given(low, high)) => format!(
                "{from} wrote {old} to {name} as version {low}, and {to} wrote {new} as version {high}"
            ),
            (_, Basis::List) => format!("{read}, without the {new} that {to} appended"),
            (_, Basis::Initial) => format!("{read}, the initial value, and {to} wrote {new}"),
            (_, Basis::Update) => {
                format!("{to} read {old} from {name}, as {from} did, and wrote {new}")
            }
            (_, Basis::Given(low, high)) => format!(
                "{from} read {old} from {name}, version {low}, and {to} wrote {new} as version {high}"
            ),
            (_, Basis::Clients(order, first, second)) => {
                let verb =
                    |txn, it: &Version| if it.writer == Some(txn) { "wrote" } else { "read" };
                format!(
                    "{from} read {old} from {name}, and the {new} of {to} is newer ({} {} {old}, {} {} {new}, and {})",
                    cast.label(first),
                    verb(first, &self.earlier),
                    cast.label(second),
                    verb(second, later),
                    in_order(cast, order, first, second)
                )
            }
        }
    }
}

/// Whether `access` is a read that returned `value`, or a list with it.
fn shows(table: &Table<'_>, access: &Access, value: Datum) -> bool {
    let has = |list: &[Datum]| list.contains(&value);
    access.action == Action::Read
        && (access.value == value || table.ledger.words().members(access.value).is_some_and(has))
}

/// Says why clients saw `first` before `second`.
fn in_order(cast: &Cast<'_>, order: ClientOrder, first: Txn, second: Txn) -> String {
    if order == ClientOrder::RealTime {
        return cast.before(first, second);
    }
    let process = cast.table.entry(first).process;
    format!("process {process} ran {} before {}", cast.label(first), cast.label(second))
}
