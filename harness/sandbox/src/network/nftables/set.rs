//! Sets of directed pairs for the kernel's packet filter, as netlink messages.
//!
//! As `nft list ruleset` shows them:
//!
//! ```text
//! set cut      { type ipv4_addr . ipv4_addr; size 2550 }
//! set detoured { type ipv4_addr . ipv4_addr; size 2550 }
//! set dropped  { type ipv4_addr . ipv4_addr; size 2550; counter
//!                elements = { 10.66.0.1 . 10.66.0.2 counter packets 3 bytes 180, … } }
//! ```
//!
//! The first two are replaced with every cut. The third has all pairs from the beginning, and none
//! is ever removed. So counts survive the cuts in which they were made, and a cut only names pairs:
//! no counter is created, read or saved.
//!
//! The size is set because the kernel then uses a table of fixed size. One that grows would move
//! its elements during cuts.
//!
//! Needs Linux 5.10: before 5.7, elements found by a plain look-up had no counters. Source:
//! linux/netfilter/nf_tables.h.

use netlink_packet_netfilter::nftables::{
    DataAttribute, ExpressionAttribute, ListAttribute, NfTablesMessage, SetAttribute,
    SetDescription, SetElementAttribute, SetElementList, SetElementMessage, SetFlags, SetMessage,
};

use super::{End, LEASE, Pair, TABLE};
use crate::network::NODES_MAX;

/// Number of directed pairs between the largest number of nodes and the clients.
const PAIRS_MAX: u32 = (NODES_MAX * (NODES_MAX + 1)) as u32;
const PAIR_BYTES: u32 = 8;
/// Two IPv4 addresses, in the type numbers of `nft`. The kernel only stores this, for tools that
/// list the set. On a bridge, they show the numbers of ports as addresses.
const TYPE_OF_PAIRS: u32 = 7 << 6 | 7;
/// `struct nfgenmsg`, before the attributes of each message.
const FAMILY_BYTES: usize = 4;
/// Mask for the kind of an attribute without its flags: `NLA_TYPE_MASK`.
const ATTRIBUTE_KIND: u16 = 0x3fff;
/// `NFTA_SET_ELEM_LIST_ELEMENTS`, `NFTA_SET_ELEM_KEY`, `NFTA_DATA_VALUE`.
const ELEMENTS: u16 = 3;
const ELEMENT_KEY: u16 = 1;
const DATA_VALUE: u16 = 1;
/// `NFTA_SET_ELEM_EXPR`, `NFTA_EXPR_DATA`, `NFTA_COUNTER_PACKETS`.
const ELEMENT_EXPRESSION: u16 = 7;
const EXPRESSION_DATA: u16 = 2;
const COUNTER_PACKETS: u16 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Set {
    /// Pairs whose packets are dropped and counted.
    Cut,
    /// Pairs whose packets are dropped in the kernel, and delivered by the detour.
    Detoured,
    /// Pairs that are cut on a host, each for a [`LEASE`] from when it was added.
    Leased,
    /// All pairs, each with the number of packets it lost to cuts.
    Dropped,
    /// The pairs for which a numbered fault blocks a port, each with its count of packets.
    Port(u64),
    /// All pairs on a host, for a [`LEASE`] after each heartbeat. Ports are blocked only for these.
    Supervised,
}

impl Set {
    pub(super) fn name(self) -> String {
        let name = match self {
            Set::Cut => "cut",
            Set::Detoured => "detoured",
            Set::Leased => "leased",
            Set::Dropped => "dropped",
            Set::Supervised => "supervised",
            Set::Port(fault) => return format!("port{fault}"),
        };
        name.to_owned()
    }

    pub(super) fn make(self) -> NfTablesMessage {
        let mut attributes = vec![
            SetAttribute::Table(TABLE.into()),
            SetAttribute::Name(self.name()),
            // The kernel requires an id, although sets are addressed by name.
            SetAttribute::Id(0),
            SetAttribute::KeyType(TYPE_OF_PAIRS),
            SetAttribute::KeyLen(PAIR_BYTES),
            SetAttribute::Description(vec![SetDescription::Size(PAIRS_MAX)]),
        ];
        if matches!(self, Set::Dropped | Set::Port(_)) {
            // Each element gets a counter of its own, which starts at zero.
            let counter = ExpressionAttribute::Name("counter".into());
            attributes.push(SetAttribute::Expression(counter));
        }
        if matches!(self, Set::Leased | Set::Supervised) {
            let lease_ms = LEASE.as_millis() as u64;
            attributes
                .extend([SetAttribute::Flags(SetFlags::Timeout), SetAttribute::Timeout(lease_ms)]);
        }
        NfTablesMessage::NewSet(SetMessage { attributes })
    }

    pub(super) fn add<E: End>(self, pairs: &[Pair<E>]) -> NfTablesMessage {
        let element = |pair: &Pair<E>| {
            let key = DataAttribute::Value(pair.bytes());
            ListAttribute::Element(vec![SetElementAttribute::Key(key)])
        };
        let mut attributes = self.place();
        attributes.push(SetElementList::Elements(pairs.iter().map(element).collect()));
        NfTablesMessage::NewSetElement(SetElementMessage { attributes })
    }

    /// Returns the message that removes all pairs: deleting elements without naming any.
    pub(super) fn clear(self) -> NfTablesMessage {
        NfTablesMessage::DeleteSetElement(SetElementMessage { attributes: self.place() })
    }

    pub(super) fn delete(self) -> NfTablesMessage {
        let attributes = vec![SetAttribute::Table(TABLE.into()), SetAttribute::Name(self.name())];
        NfTablesMessage::DeleteSet(SetMessage { attributes })
    }

    pub(super) fn list(self) -> NfTablesMessage {
        NfTablesMessage::GetSetElement(SetElementMessage { attributes: self.place() })
    }

    fn place(self) -> Vec<SetElementList> {
        vec![SetElementList::Table(TABLE.into()), SetElementList::Set(self.name())]
    }
}

/// Parses pairs and their packet counts from a part of [`Set::Dropped`], as the kernel lists it
/// after the header.
///
/// It iterates over the received bytes without copying, because fifty nodes have 2550 pairs, and
/// each fault reads them twice.
pub(super) fn counted<E: End>(listed: &[u8]) -> impl Iterator<Item = (Pair<E>, u64)> {
    let elements = listed.get(FAMILY_BYTES..).and_then(|it| attribute(it, ELEMENTS));
    attributes(elements.unwrap_or_default()).filter_map(|(_, element)| {
        let key = attribute(attribute(element, ELEMENT_KEY)?, DATA_VALUE)?;
        let counter = attribute(attribute(element, ELEMENT_EXPRESSION)?, EXPRESSION_DATA)?;
        let packets = attribute(counter, COUNTER_PACKETS)?.try_into().ok()?;
        Some((Pair::from_bytes(key)?, u64::from_be_bytes(packets)))
    })
}

fn attribute(bytes: &[u8], kind: u16) -> Option<&[u8]> {
    attributes(bytes).find(|(its, _)| *its == kind).map(|(_, value)| value)
}

/// Iterates over attributes: `length:u16 kind:u16 value`, each padded to four bytes. The length
/// excludes the padding.
fn attributes(mut rest: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let &[l0, l1, k0, k1] = rest.first_chunk()?;
        let length = usize::from(u16::from_ne_bytes([l0, l1]));
        let value = rest.get(4..length)?;
        rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        Some((u16::from_ne_bytes([k0, k1]) & ATTRIBUTE_KIND, value))
    })
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use netlink_packet_core::Emitable;

    use super::*;

    fn pair(from: u8, to: u8) -> Pair {
        Pair { from: Ipv4Addr::new(10, 66, 0, from), to: Ipv4Addr::new(10, 66, 0, to) }
    }

    fn wire(message: &NfTablesMessage) -> Vec<u8> {
        let mut bytes = vec![0; message.buffer_len()];
        message.emit(&mut bytes);
        bytes
    }

    fn nest(kind: u16, value: &[u8]) -> Vec<u8> {
        let length = u16::try_from(4 + value.len()).unwrap();
        let mut bytes = [length.to_ne_bytes(), kind.to_ne_bytes()].concat();
        bytes.extend(value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
        bytes
    }

    #[test]
    fn a_listed_set_gives_back_its_pairs_and_their_counts() {
        let element = |pair: Pair, packets: u64| {
            let key = nest(ELEMENT_KEY | 0x8000, &nest(DATA_VALUE, &pair.bytes()));
            let bytes = nest(1, &99u64.to_be_bytes());
            let packets = nest(COUNTER_PACKETS, &packets.to_be_bytes());
            let data = nest(EXPRESSION_DATA | 0x8000, &[bytes, packets].concat());
            let counter =
                nest(ELEMENT_EXPRESSION | 0x8000, &[nest(1, b"counter\0"), data].concat());
            nest(1 | 0x8000, &[key, counter].concat())
        };
        let elements = [element(pair(1, 2), 0x0102_0304), element(pair(2, 1), 0)].concat();
        let names = [nest(1, b"schism\0"), nest(2, b"dropped\0")].concat();
        let listed = [vec![7, 0, 0, 0], names, nest(ELEMENTS | 0x8000, &elements)].concat();
        let counts: Vec<_> = counted(&listed).collect();
        assert_eq!(counts, [(pair(1, 2), 0x0102_0304), (pair(2, 1), 0)]);
    }

    #[test]
    fn a_pair_without_a_counter_is_not_counted() {
        let listed = [vec![7, 0, 0, 0], wire(&Set::Cut.add(&[pair(1, 2)]))].concat();
        assert_eq!(counted::<Ipv4Addr>(&listed).count(), 0);
    }

    /// The length of an attribute has 16 bits, and an overflow would not be reported.
    #[test]
    fn all_pairs_fit_into_one_attribute() {
        let nodes = 0..=u8::try_from(NODES_MAX).unwrap();
        let pairs = nodes.clone().flat_map(|from| nodes.clone().map(move |to| pair(from, to)));
        let pairs: Vec<Pair> = pairs.filter(|pair| pair.from != pair.to).collect();
        assert_eq!(pairs.len(), PAIRS_MAX as usize);
        let bytes = wire(&Set::Cut.add(&pairs));
        let elements = attribute(&bytes, ELEMENTS).expect("they are in the message");
        let keys = attributes(elements).map(|(_, element)| {
            let key = attribute(attribute(element, ELEMENT_KEY)?, DATA_VALUE)?;
            Pair::from_bytes(key)
        });
        assert_eq!(keys.collect::<Option<Vec<_>>>(), Some(pairs));
    }
}
