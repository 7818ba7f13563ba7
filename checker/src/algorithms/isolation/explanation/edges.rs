//! Finds out why an edge of a cycle exists, and says it.
//!
//! The graph stores no reasons, because few edges ever need one. The versions of the keys that both
//! transactions use are inferred again instead, once for all edges.

use std::collections::BTreeMap;

use super::{Witness, bare_name, key_name};
use crate::algorithms::isolation::graph::Link;
use crate::algorithms::isolation::step::Action;
use crate::algorithms::isolation::table::{Access, Key, Table, Txn};
use crate::algorithms::isolation::versions::{Basis, Succession, Version, VersionCache, Versions};
use crate::finding::{Dependency, DependencyKind};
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
    /// Finds the reason for `link`. Reads of the transactions in `cycle` are preferred as evidence; it
    /// must ascend.
    pub(super) fn of(
        table: &'t Table<'t>,
        cache: &mut VersionCache,
        cycle: &[Txn],
        link: Link,
    ) -> Reason<'t> {
        if matches!(link.edge.kind, DependencyKind::Process | DependencyKind::RealTime) {
            return Reason { link, on_key: None };
        }
        let mut shared = table.shared_keys(link.edge.from, link.to);
        let on_key =
            shared.find_map(|key| OnKey::of(table, key, cache.get(table, key), cycle, link));
        Reason { link, on_key: Some(on_key.expect("the edge was inferred from one of these keys")) }
    }

    /// Finds the reasons for `links`, which follow each other. A run of `ww` edges that one list shows
    /// at once gets a single reason.
    pub(super) fn of_all(
        table: &'t Table<'t>,
        cache: &mut VersionCache,
        cycle: &[Txn],
        mut links: &[Link],
    ) -> Vec<Reason<'t>> {
        let mut reasons = Vec::new();
        while let Some(first) = links.first() {
            let reason = Reason::of(table, cache, cycle, *first);
            let (reason, length) =
                reason.extended(table, cache, cycle, links).unwrap_or((reason, 1));
            reasons.push(reason);
            links = &links[length..];
        }
        reasons
    }

    /// Returns the reason for the longest run of `links` that the list of this one covers, and its length.
    fn extended(
        &self,
        table: &Table<'_>,
        cache: &mut VersionCache,
        cycle: &[Txn],
        links: &[Link],
    ) -> Option<(Reason<'t>, usize)> {
        let OnKey { key, earlier, later: Some((_, Basis::List)), .. } = self.on_key.as_ref()?
        else {
            return None;
        };
        let versions = cache.get(table, key).all.iter();
        let later = versions.skip_while(|version| version.value != earlier.value).skip(1);
        let mut later: BTreeMap<_, _> = later.map(|version| (version.writer, version)).collect();
        later.remove(&earlier.writer);
        let is_covered = |link: &&Link| {
            link.edge.kind == DependencyKind::WriteWrite && later.contains_key(&Some(link.to))
        };
        let length = links.iter().take_while(is_covered).count();
        let link = Link { to: links[..length].last()?.to, ..self.link };
        let later = (later.remove(&Some(link.to))?.clone(), Basis::List);
        let on_key = OnKey::between(table, key, cycle, link, earlier.clone(), later);
        (length > 1).then_some((Reason { link, on_key: Some(on_key) }, length))
    }

    /// Returns the transaction at which the edge begins.
    pub(super) fn source(&self) -> Txn {
        self.link.edge.from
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

    pub(super) fn tell(&self, witness: &Witness<'_>) -> Dependency {
        let (from, to, kind) = (self.link.edge.from, self.link.to, self.link.edge.kind);
        let because = match &self.on_key {
            Some(on_key) => on_key.tell(witness, self.link),
            None => in_order(witness, self.link.edge.order, from, to),
        };
        let key = self.on_key.as_ref().map(|on_key| bare_name(witness.table, on_key.key));
        Dependency { from: witness.line(from), to: witness.line(to), kind, key, because }
    }
}

impl<'t> OnKey<'t> {
    fn of(
        table: &Table<'_>,
        key: &'t Key,
        versions: &Versions,
        cycle: &[Txn],
        link: Link,
    ) -> Option<OnKey<'t>> {
        let (from, to) = (link.edge.from, link.to);
        if link.edge.kind == DependencyKind::WriteRead {
            let is_read = |it: &&Version| it.writer == Some(from) && it.readers.contains(&to);
            let earlier = versions.all.iter().find(is_read)?.clone();
            let read = reads(table, key, earlier.value).find(|read| read.txn == to).copied();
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
        Some(OnKey::between(table, key, cycle, link, earlier, (later, succession.basis)))
    }

    /// Finds the read that shows `link`, which exists because `later` comes after `earlier`.
    fn between(
        table: &Table<'_>,
        key: &'t Key,
        cycle: &[Txn],
        link: Link,
        earlier: Version,
        (later, basis): (Version, Basis),
    ) -> OnKey<'t> {
        let from = link.edge.from;
        let lacks_later = |read: &&Access| !shows(table, read, later.value);
        let read = match (link.edge.kind == DependencyKind::WriteWrite, basis) {
            (true, Basis::List) => {
                let is_ordered = |read: &&Access| {
                    let list = table.ledger.words().members(read.value).unwrap_or_default();
                    let mut before = list.iter().take_while(|it| **it != earlier.value);
                    before.all(|element| *element != later.value)
                };
                let is_outside = |read: &Access| cycle.binary_search(&read.txn).is_err();
                let reads = reads(table, key, earlier.value).filter(is_ordered);
                reads.min_by_key(|read| (is_outside(read), lacks_later(read)))
            }
            // Only a read shows that a writer without an answer committed.
            (true, _) => {
                reads(table, key, earlier.value).next().filter(|_| !table.entry(from).is_ok())
            }
            (false, _) => {
                let is_own = |read: &&Access| read.txn == from && read.action == Action::Read;
                key.accesses.iter().filter(is_own).find(lacks_later)
            }
        };
        let read = read.copied();
        OnKey { key, earlier, later: Some((later, basis)), read }
    }

    fn tell(&self, witness: &Witness<'_>, link: Link) -> String {
        let (from, to) = (witness.label(link.edge.from), witness.label(link.to));
        let (name, old) = (key_name(witness.table, self.key), witness.show(self.earlier.value));
        let is_list = self.key.is_list;
        let read = self
            .read
            .map(|read| witness.tell_read(read.txn, self.key, read.value, self.earlier.value));
        let read = read.unwrap_or_default();
        let Some((later, basis)) = &self.later else {
            let wrote = if is_list { format!("appended {old}") } else { "wrote it".to_owned() };
            return format!("{read}, and {from} {wrote}");
        };
        let new = witness.show(later.value);
        match (link.edge.kind, *basis) {
            (DependencyKind::WriteWrite, Basis::List) => {
                let has_both = self.read.is_some_and(|it| shows(witness.table, &it, later.value));
                let relation = if has_both { "before" } else { "but not yet" };
                format!("{read}, with the {old} of {from} {relation} the {new} of {to}")
            }
            (DependencyKind::WriteWrite, Basis::Given(low, high)) => format!(
                "{from} wrote {old} to {name} as version {low}, and {to} wrote {new} as version {high}"
            ),
            (_, Basis::List) => format!("{read}, without the {new} that {to} appended"),
            (_, Basis::Initial) if witness.table.only_selects(link.edge.from, self.key) => {
                format!("{read}, to which {to} wrote the matching value {new}")
            }
            (_, Basis::Initial) if self.earlier.value != witness.table.ledger.initial(None) => {
                format!(
                    "{read}, which no transaction wrote, so it can only be the initial value, and {to} wrote {new}"
                )
            }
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
                    witness.label(first),
                    verb(first, &self.earlier),
                    witness.label(second),
                    verb(second, later),
                    in_order(witness, order, first, second)
                )
            }
        }
    }
}

/// Returns the reads of `key` that show `value`.
fn reads<'k>(table: &Table<'_>, key: &'k Key, value: Datum) -> impl Iterator<Item = &'k Access> {
    key.accesses.iter().filter(move |access| shows(table, access, value))
}

/// Whether `access` is a read that returned `value`, or a list with it.
fn shows(table: &Table<'_>, access: &Access, value: Datum) -> bool {
    let has = |list: &[Datum]| list.contains(&value);
    access.action == Action::Read
        && (access.value == value || table.ledger.words().members(access.value).is_some_and(has))
}

/// Says why clients saw `first` before `second`.
pub(super) fn in_order(
    witness: &Witness<'_>,
    order: ClientOrder,
    first: Txn,
    second: Txn,
) -> String {
    if order == ClientOrder::RealTime {
        return witness.before(first, second);
    }
    let process = witness.table.entry(first).process;
    format!("process {process} ran {} before {}", witness.label(first), witness.label(second))
}
