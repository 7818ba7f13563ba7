//! The rules for cuts on the bridge of a run, as netlink messages.
//!
//! As `nft list ruleset` shows them:
//!
//! ```text
//! table bridge schism { chain cuts { type filter hook forward priority 0; policy accept;
//!     iif INLET            drop
//!     meta protocol ip6    drop
//!     meta protocol != ip  accept
//!     iif . oif @cut  iif . oif @dropped  drop       # the second look-up counts
//!     iif . oif @detoured                 drop
//! } }
//! ```
//!
//! The chains `requests` and `replies` apply all rules but the first to the packets of clients. Multicast that the
//! clients do not get is not counted, because it is no reply.
//!
//! A directed pair consists of the ports through which a packet enters and leaves. Its addresses do not matter, so
//! the copies of a multicast or broadcast packet are filtered one by one. Packets that take the detour are not
//! lost, so their rule has no counter. The rules never change, only the sets do. A new cut is one
//! batch: clear the sets, and add pairs. The kernel applies all of it or nothing, and each packet
//! sees either the old or the new sets.
//!
//! With one rule for each pair instead, cutting thirty nodes off from each other took 25 ms. With
//! sets it takes 1 ms.
//!
//! Source: linux/netfilter/nf_tables.h.

use netlink_packet_core::{NLM_F_APPEND, NLM_F_CREATE};
use netlink_packet_netfilter::NetfilterProtoFamily::Bridge;
use netlink_packet_netfilter::nftables::{
    Expressions, InetHookNumber, Meta, MetaKey, NfTablesMessage, Operator, Register,
    TableAttribute, TableMessage,
};

use super::message::{Message, batch};
use super::rule::{
    ACCEPT, CHAIN, DROP, add, chain, compare, conclude, drop_listed, load_meta, match_group_packets,
};
use super::set::Set;
use super::{End, Pair, Port, TABLE};

const ETHERTYPE_IPV4: [u8; 2] = [0x08, 0x00];
const ETHERTYPE_IPV6: [u8; 2] = [0x86, 0xdd];

/// Returns the batch that creates table, sets and rules for a network with these pairs, of which
/// none is cut. Packets from the port `inlet` reach only the clients.
pub(in crate::network) fn install(pairs: &[Pair<Port>], inlet: Port) -> Vec<Message> {
    let table = TableMessage { attributes: vec![TableAttribute::Name(TABLE.into())] };
    // Created, deleted, and created again, which leads to an empty table whether or not one
    // existed.
    let mut changes = vec![
        (NfTablesMessage::NewTable(table.clone()), NLM_F_CREATE),
        (NfTablesMessage::DeleteTable(table.clone()), 0),
        (NfTablesMessage::NewTable(table), NLM_F_CREATE),
    ];
    let sets = [Set::Cut, Set::Detoured, Set::Dropped];
    changes.extend(sets.map(|set| (set.make(), NLM_F_CREATE)));
    changes.push((Set::Dropped.add(pairs), NLM_F_CREATE));
    let from_inlet = vec![
        load_meta(MetaKey::Iif),
        compare(Operator::Equal, inlet.bytes().to_vec()),
        conclude(DROP),
    ];
    let uncounted = [match_group_packets(), drop_links(&[Set::Cut])].concat();
    for (name, hook, first) in [
        (CHAIN, InetHookNumber::Forward, vec![from_inlet, drop_ipv6(), accept_all_but_ipv4()]),
        ("requests", InetHookNumber::LocalOut, vec![drop_ipv6(), accept_all_but_ipv4()]),
        ("replies", InetHookNumber::LocalIn, vec![drop_ipv6(), accept_all_but_ipv4(), uncounted]),
    ] {
        changes.push((chain(name, hook), NLM_F_CREATE));
        // A pair that is not in `dropped` would pass, so that set has all pairs.
        let last = [drop_links(&[Set::Cut, Set::Dropped]), drop_links(&[Set::Detoured])];
        let rules = first.into_iter().chain(last);
        changes.extend(rules.map(|rule| (add(name, rule), NLM_F_CREATE | NLM_F_APPEND)));
    }
    batch(Bridge, changes)
}

/// Returns the batch that replaces all pairs that are cut or take the detour.
///
/// *Requires*: pairs of the network for which the rules were installed.
pub(in crate::network) fn replace(cuts: &[Pair<Port>], detours: &[Pair<Port>]) -> Vec<Message> {
    batch(
        Bridge,
        vec![
            (Set::Cut.clear(), 0),
            (Set::Detoured.clear(), 0),
            (Set::Cut.add(cuts), NLM_F_CREATE),
            (Set::Detoured.add(detours), NLM_F_CREATE),
        ],
    )
}

/// Drops packets whose pair of ports is in all of these sets.
fn drop_links(sets: &[Set]) -> Vec<Expressions> {
    let load = |key, register| {
        Expressions::Meta(vec![Meta::Key(key), Meta::DestinationRegister(register)])
    };
    drop_listed(
        vec![load(MetaKey::Iif, Register::Reg1), load(MetaKey::Oif, Register::Reg32_01)],
        sets,
    )
}

fn drop_ipv6() -> Vec<Expressions> {
    vec![
        load_meta(MetaKey::EtherTypeProtocol),
        compare(Operator::Equal, ETHERTYPE_IPV6.to_vec()),
        conclude(DROP),
    ]
}

/// Lets ARP pass.
fn accept_all_but_ipv4() -> Vec<Expressions> {
    vec![
        load_meta(MetaKey::EtherTypeProtocol),
        compare(Operator::NotEqual, ETHERTYPE_IPV4.to_vec()),
        conclude(ACCEPT),
    ]
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use netlink_packet_core::NLM_F_ACK;

    use super::*;

    const PAIR: Pair<Port> = Pair { from: Port(3), to: Port(4) };
    /// `net.core.wmem_default` of Linux, without what a netlink socket uses itself.
    const DATAGRAM_BYTES_MAX: usize = 212_992 - 32;

    #[test]
    fn a_pair_is_as_it_stands_in_the_header() {
        let addresses = Pair { from: Ipv4Addr::new(10, 66, 0, 1), to: Ipv4Addr::new(10, 66, 0, 2) };
        assert_eq!(addresses.bytes(), [10, 66, 0, 1, 10, 66, 0, 2]);
        assert_eq!(Pair::from_bytes(&PAIR.bytes()), Some(PAIR));
    }

    #[test]
    fn a_batch_stands_between_its_markers_and_asks_once_for_an_answer() {
        let kinds: Vec<u16> = replace(&[PAIR], &[])
            .into_iter()
            .map(|mut m| {
                m.finalize();
                m.header.message_type
            })
            .collect();
        // NFNL_MSG_BATCH_BEGIN, NFT_MSG_DELSETELEM and NFT_MSG_NEWSETELEM twice each,
        // NFNL_MSG_BATCH_END.
        assert_eq!(kinds, [0x10, 0xa0e, 0xa0e, 0xa0c, 0xa0c, 0x11]);
        let asking = replace(&[PAIR], &[])
            .iter()
            .map(|m| m.header.flags & NLM_F_ACK != 0)
            .collect::<Vec<_>>();
        assert_eq!(asking, [false, false, false, false, true, false]);
    }

    #[test]
    fn the_largest_grudge_fits_into_one_datagram() {
        let nodes = crate::network::NODES_MAX;
        let pairs = vec![PAIR; nodes * (nodes + 1)];
        for batch in [install(&pairs, Port(2)), replace(&pairs, &pairs)] {
            let bytes: usize = batch.iter().map(Message::buffer_len).sum();
            assert!(bytes <= DATAGRAM_BYTES_MAX, "{bytes} bytes for {nodes} nodes");
        }
    }
}
