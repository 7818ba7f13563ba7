//! The rules for cuts on the bridge of a run, as netlink messages.
//!
//! As `nft list ruleset` shows them:
//!
//! ```text
//! table bridge schism { chain cuts { type filter hook forward priority 0; policy accept;
//!     meta protocol ip6    drop
//!     meta protocol != ip  accept
//!     @nh,96,64 @cut  @nh,96,64 @dropped  drop       # the second look-up counts
//!     @nh,96,64 @detoured                 drop
//! } }
//! ```
//!
//! The chains `requests` and `replies` apply the second and third rule to the packets of clients.
//!
//! Source and destination are adjacent in an IPv4 header, so one load of eight bytes at offset 12
//! gives a directed pair, which is looked up in a [`Set`]. Packets that take the detour are not
//! lost, so their rule has no counter. The rules never change, only the sets do. A new cut is one
//! batch: clear the sets, and add pairs. The kernel applies all of it or nothing, and each packet
//! sees either the old or the new sets.
//!
//! With one rule for each pair instead, cutting thirty nodes off from each other took 25 ms. With
//! sets it takes 1 ms.
//!
//! Source: linux/netfilter/nf_tables.h; RFC 791 §3.1.

use netlink_packet_core::{NLM_F_APPEND, NLM_F_CREATE};
use netlink_packet_netfilter::NetfilterProtoFamily::Bridge;
use netlink_packet_netfilter::nftables::{
    Expressions, InetHookNumber, MetaKey, NfTablesMessage, Operator, TableAttribute, TableMessage,
};

use super::message::{Message, batch};
use super::rule::{ACCEPT, CHAIN, DROP, add, chain, compare, conclude, drop_pairs, load_meta};
use super::set::Set;
use super::{Pair, TABLE};

const ETHERTYPE_IPV4: [u8; 2] = [0x08, 0x00];
const ETHERTYPE_IPV6: [u8; 2] = [0x86, 0xdd];

/// Returns the batch that creates table, sets and rules for a network with these pairs, of which
/// none is cut.
pub(in crate::network) fn install(pairs: &[Pair]) -> Vec<Message> {
    let table = TableMessage { attributes: vec![TableAttribute::Name(TABLE.into())] };
    // Created, deleted, and created again, which leads to an empty table whether or not one
    // existed.
    let mut changes = vec![
        (NfTablesMessage::NewTable(table.clone()), NLM_F_CREATE),
        (NfTablesMessage::DeleteTable(table.clone()), 0),
        (NfTablesMessage::NewTable(table), NLM_F_CREATE),
        (chain(CHAIN, InetHookNumber::Forward), NLM_F_CREATE),
    ];
    let sets = [Set::Cut, Set::Detoured, Set::Dropped];
    changes.extend(sets.map(|set| (set.make(), NLM_F_CREATE)));
    changes.push((Set::Dropped.add(pairs), NLM_F_CREATE));
    let rules = [
        drop_ipv6(),
        accept_all_but_ipv4(),
        // A pair that is not in `dropped` would pass, so that set has all pairs.
        drop_pairs(&[Set::Cut, Set::Dropped]),
        drop_pairs(&[Set::Detoured]),
    ];
    changes.extend(rules.map(|rule| (add(CHAIN, rule), NLM_F_CREATE | NLM_F_APPEND)));
    for (name, hook) in
        [("requests", InetHookNumber::LocalOut), ("replies", InetHookNumber::LocalIn)]
    {
        changes.push((chain(name, hook), NLM_F_CREATE));
        let rules = [accept_all_but_ipv4(), drop_pairs(&[Set::Cut, Set::Dropped])];
        changes.extend(rules.map(|rule| (add(name, rule), NLM_F_CREATE | NLM_F_APPEND)));
    }
    batch(Bridge, changes)
}

/// Returns the batch that replaces all pairs that are cut or take the detour.
///
/// *Requires*: pairs of the network for which the rules were installed.
pub(in crate::network) fn replace(cuts: &[Pair], detours: &[Pair]) -> Vec<Message> {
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

fn drop_ipv6() -> Vec<Expressions> {
    vec![
        load_meta(MetaKey::EtherTypeProtocol),
        compare(Operator::Equal, ETHERTYPE_IPV6.to_vec()),
        conclude(DROP),
    ]
}

/// After this rule, every packet has IPv4 addresses to compare.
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

    const PAIR: Pair = Pair { from: Ipv4Addr::new(10, 66, 0, 1), to: Ipv4Addr::new(10, 66, 0, 2) };
    /// `net.core.wmem_default` of Linux, without what a netlink socket uses itself.
    const DATAGRAM_BYTES_MAX: usize = 212_992 - 32;

    #[test]
    fn a_pair_is_as_it_stands_in_the_header() {
        assert_eq!(PAIR.bytes(), [10, 66, 0, 1, 10, 66, 0, 2]);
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
        for batch in [install(&pairs), replace(&pairs, &pairs)] {
            let bytes: usize = batch.iter().map(Message::buffer_len).sum();
            assert!(bytes <= DATAGRAM_BYTES_MAX, "{bytes} bytes for {nodes} nodes");
        }
    }
}
