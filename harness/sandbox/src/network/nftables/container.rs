//! Rules in the network namespace of a container: the port of its DNS server, and counters of its traffic.
//!
//! They are in the table `inet schism`, because `ip schism` belongs to the node's firewall.

use std::io;
use std::net::Ipv4Addr;

use netlink_packet_core::{NLM_F_APPEND, NLM_F_CREATE};
use netlink_packet_netfilter::NetfilterProtoFamily::Inet;
use netlink_packet_netfilter::nftables::{
    DataAttribute, Expressions, Immediate, InetHookNumber, MetaKey, NfTablesMessage, Operator,
    Payload, Register, TableAttribute, TableMessage,
};

use super::firewall::{PORT_OFFSETS, PROTOCOL_TCP, TRANSPORT_HEADER, pairs};
use super::message::batch;
use super::rule::{
    ADDRESSES_OFFSET, NETWORK_HEADER, add, chain, compare, load_bytes, load_meta, match_pairs,
};
use super::set::Set;
use super::{Netfilter, TABLE};

const TCP_FLAGS_OFFSET: u32 = 13;
const SYN: u8 = 0x02;
const PSH_ACK: u8 = 0x18;
const PEER_CONNECTIONS: Set = Set::Port(0);
const CLIENT_REQUESTS: Set = Set::Port(1);
const PEER_PACKETS: Set = Set::Port(2);

/// Makes the port `actual` of a loopback address appear as `public`, in the namespace of this thread.
///
/// Unlike NAT, this needs no connection tracking. Loopback does not verify checksums.
pub(in crate::network) fn redirect_port(
    address: Ipv4Addr,
    public: u16,
    actual: u16,
) -> io::Result<()> {
    let rewrite = |address_offset: u32, port_offset: u32, from: u16, to: u16| {
        vec![
            load_bytes(NETWORK_HEADER, address_offset, 4),
            compare(Operator::Equal, address.octets().to_vec()),
            load_bytes(TRANSPORT_HEADER, port_offset, 2),
            compare(Operator::Equal, from.to_be_bytes().to_vec()),
            Expressions::Immediate(vec![
                Immediate::DestinationRegister(Register::Reg1),
                Immediate::Data(DataAttribute::Value(to.to_be_bytes().to_vec())),
            ]),
            Expressions::Payload(vec![
                Payload::SourceRegister(Register::Reg1),
                Payload::Base(TRANSPORT_HEADER),
                Payload::Offset(port_offset),
                Payload::Len(2),
            ]),
        ]
    };
    let changes = vec![
        chain("dns", InetHookNumber::LocalOut),
        add("dns", rewrite(ADDRESSES_OFFSET, PORT_OFFSETS[0], actual, public)),
        add("dns", rewrite(ADDRESSES_OFFSET + 4, PORT_OFFSETS[1], public, actual)),
    ];
    install(changes).map(drop)
}

/// Counts what a container receives from others.
pub(crate) struct TrafficCounter(Netfilter);

impl TrafficCounter {
    /// *Requires* a thread in the namespace of the container at `own`.
    pub(crate) fn install(
        own: Ipv4Addr,
        peers: &[Ipv4Addr],
        clients: Ipv4Addr,
    ) -> io::Result<TrafficCounter> {
        let has_flags = |flags: u8| {
            vec![
                load_meta(MetaKey::L4Proto),
                compare(Operator::Equal, vec![PROTOCOL_TCP]),
                load_bytes(TRANSPORT_HEADER, TCP_FLAGS_OFFSET, 1),
                compare(Operator::Equal, vec![flags]),
            ]
        };
        let mut changes = vec![chain("traffic", InetHookNumber::LocalIn)];
        for (set, counted, condition) in [
            (PEER_CONNECTIONS, pairs(peers, own), has_flags(SYN)),
            // A connection without data only tests whether the port is open.
            (CLIENT_REQUESTS, pairs(&[clients], own), has_flags(PSH_ACK)),
            (PEER_PACKETS, pairs(peers, own), Vec::new()),
        ] {
            let rule = [condition, match_pairs(&[set])].concat();
            changes.extend([set.make(), set.add(&counted), add("traffic", rule)]);
        }
        install(changes).map(TrafficCounter)
    }

    /// Whether it has received nothing. For a server, the replies to its own requests do not count.
    pub(crate) fn is_idle(&mut self, is_server: bool) -> io::Result<bool> {
        for set in [CLIENT_REQUESTS, if is_server { PEER_CONNECTIONS } else { PEER_PACKETS }] {
            if self.0.counts_of::<Ipv4Addr>(set, Inet)?.into_iter().any(|(_, packets)| packets > 0)
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn install(mut changes: Vec<NfTablesMessage>) -> io::Result<Netfilter> {
    let attributes = vec![TableAttribute::Name(TABLE.into())];
    changes.insert(0, NfTablesMessage::NewTable(TableMessage { attributes }));
    let changes = changes.into_iter().map(|it| (it, NLM_F_CREATE | NLM_F_APPEND));
    let mut netfilter = Netfilter::open()?;
    netfilter.commit(batch(Inet, changes.collect()))?;
    Ok(netfilter)
}
