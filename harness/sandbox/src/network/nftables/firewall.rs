//! A table that drops what arrives at one node: partitions on a user's host, and blocked ports anywhere.
//!
//! As `nft list ruleset` shows it:
//!
//! ```text
//! table ip schism { flags owner
//!     set leased { type ipv4_addr . ipv4_addr; timeout 10s }
//!     chain cuts { type filter hook input priority 0; policy accept;
//!         tcp sport 22 accept
//!         tcp dport 22 accept
//!         @nh,96,64 @leased  @nh,96,64 @dropped  drop
//!         meta pkttype != host  ip saddr . OWN @leased  ip saddr . OWN @dropped  drop
//! } }
//! ```
//!
//! The host heals itself in two ways. The table belongs to the socket that created it, so the kernel
//! deletes it when this process ends, however it ends (Linux 5.13). And cuts expire unless they are
//! renewed, for a process that hangs. No other table is read or changed.
//!
//! Each blocked port has a chain and a set of its own. They are at the receiver and not on the bridge of a run,
//! because the packets of impaired links bypass the bridge.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use netlink_packet_core::{NLM_F_APPEND, NLM_F_CREATE, NLM_F_EXCL};
use netlink_packet_netfilter::NetfilterProtoFamily::IPv4;
use netlink_packet_netfilter::nftables::{
    DataAttribute, Expressions, Immediate, InetHookNumber, MetaKey, NfTablesMessage, Operator,
    Register, TableAttribute, TableFlags, TableMessage,
};

use super::message::batch;
use super::rule::{
    ACCEPT, ADDRESSES_OFFSET, CHAIN, NETWORK_HEADER, add, chain, compare, conclude, delete_chain,
    drop_listed, drop_pairs, load_bytes, load_meta, match_group_packets,
};
use super::set::Set;
use super::{Netfilter, Pair, TABLE};

/// `NFT_PAYLOAD_TRANSPORT_HEADER`, and the offsets of source and destination port in it.
pub(super) const TRANSPORT_HEADER: u32 = 2;
pub(super) const PORT_OFFSETS: [u32; 2] = [0, 2];
pub(super) const PROTOCOL_TCP: u8 = 6;
const PROTOCOL_UDP: u8 = 17;
const RENEW_EVERY: Duration = Duration::from_secs(1);

/// The table of schism on this host. Dropping it deletes the table.
#[derive(Debug)]
pub struct Firewall {
    netfilter: Netfilter,
    own: Ipv4Addr,
    cut: Vec<Pair>,
    peers: Vec<Pair>,
    open_ports: BTreeSet<u16>,
    /// The faults that block a port.
    port_faults: BTreeSet<u64>,
    /// When the lease of the cuts began.
    leased: Instant,
}

impl Firewall {
    /// Creates the table for a node at `own` that can be cut off from `peers`. TCP from or to
    /// `open_ports` is never dropped, because one host may be the jump host of another.
    pub fn install(
        own: Ipv4Addr,
        peers: &[Ipv4Addr],
        open_ports: &BTreeSet<u16>,
    ) -> io::Result<Firewall> {
        let attributes =
            vec![TableAttribute::Name(TABLE.into()), TableAttribute::Flags(TableFlags::Owner)];
        let mut changes = vec![
            (NfTablesMessage::NewTable(TableMessage { attributes }), NLM_F_CREATE | NLM_F_EXCL),
            (chain(CHAIN, InetHookNumber::LocalIn), NLM_F_CREATE),
            (Set::Leased.make(), NLM_F_CREATE),
            (Set::Supervised.make(), NLM_F_CREATE),
            (Set::Dropped.make(), NLM_F_CREATE),
            (Set::Dropped.add(&pairs(peers, own)), NLM_F_CREATE),
        ];
        let open =
            open_ports.iter().flat_map(|&port| on_port(PROTOCOL_TCP, port, &[conclude(ACCEPT)]));
        let rules = open.chain(drop_from(own, &[Set::Leased, Set::Dropped]));
        changes.extend(rules.map(|rule| (add(CHAIN, rule), NLM_F_CREATE | NLM_F_APPEND)));
        let mut netfilter = Netfilter::open()?;
        netfilter.commit(batch(IPv4, changes))?;
        Ok(Firewall {
            netfilter,
            own,
            cut: Vec::new(),
            peers: pairs(peers, own),
            open_ports: open_ports.clone(),
            port_faults: BTreeSet::new(),
            leased: Instant::now(),
        })
    }

    /// Drops packets from these peers, and from no others, until the lease ends.
    pub fn cut(&mut self, peers: &[Ipv4Addr]) -> io::Result<()> {
        self.cut = pairs(peers, self.own);
        self.apply()
    }

    /// Begins the lease of the cuts in force anew, unless that was just done.
    pub fn renew(&mut self) -> io::Result<()> {
        if self.cut.is_empty() && self.port_faults.is_empty() || self.leased.elapsed() < RENEW_EVERY
        {
            Ok(())
        } else {
            self.apply()
        }
    }

    /// Returns how many packets from each peer were dropped.
    pub fn dropped(&mut self) -> io::Result<Vec<(Ipv4Addr, u64)>> {
        let counts = self.netfilter.counts::<Ipv4Addr>(IPv4)?;
        Ok(counts.into_iter().map(|(pair, packets)| (pair.from, packets)).collect())
    }

    /// Drops TCP and UDP packets of `port` from `peers`. If it `is_leased`, that ends unless it is renewed.
    pub fn block_port(
        &mut self,
        fault: u64,
        port: u16,
        peers: &[Ipv4Addr],
        is_leased: bool,
    ) -> io::Result<()> {
        if self.open_ports.contains(&port) {
            return Err(io::Error::other(format!("port {port} is used for SSH")));
        }
        let (set, name) = (Set::Port(fault), Set::Port(fault).name());
        let drops = if is_leased {
            self.apply()?;
            drop_from(self.own, &[Set::Supervised, set])
        } else {
            drop_from(self.own, &[set])
        };
        let rules = [PROTOCOL_TCP, PROTOCOL_UDP]
            .into_iter()
            .flat_map(|protocol| drops.iter().flat_map(move |drop| on_port(protocol, port, drop)));
        let created =
            [chain(&name, InetHookNumber::LocalIn), set.make(), set.add(&pairs(peers, self.own))];
        let changes = created.into_iter().chain(rules.map(|rule| add(&name, rule)));
        self.netfilter.commit(batch(IPv4, changes.map(|it| (it, NLM_F_CREATE)).collect()))?;
        self.port_faults.insert(fault);
        Ok(())
    }

    /// Opens the port that `fault` blocks, if any. Returns how many packets from each peer it has dropped.
    pub fn unblock_port(&mut self, fault: u64) -> io::Result<BTreeMap<Ipv4Addr, u64>> {
        if !self.port_faults.remove(&fault) {
            return Ok(BTreeMap::new());
        }
        let set = Set::Port(fault);
        let counts = self.netfilter.counts_of::<Ipv4Addr>(set, IPv4)?;
        self.netfilter
            .commit(batch(IPv4, vec![(delete_chain(&set.name()), 0), (set.delete(), 0)]))?;
        Ok(counts.into_iter().map(|(pair, packets)| (pair.from, packets)).collect())
    }

    fn apply(&mut self) -> io::Result<()> {
        self.leased = Instant::now();
        let changes = vec![
            (Set::Leased.clear(), 0),
            (Set::Leased.add(&self.cut), NLM_F_CREATE),
            (Set::Supervised.clear(), 0),
            (Set::Supervised.add(&self.peers), NLM_F_CREATE),
        ];
        self.netfilter.commit(batch(IPv4, changes))
    }
}

pub(super) fn pairs(peers: &[Ipv4Addr], to: Ipv4Addr) -> Vec<Pair> {
    peers.iter().map(|&from| Pair { from, to }).collect()
}

/// Returns rules that drop packets from the senders that are paired with `own` in all of these sets: the packets
/// addressed to `own`, and those addressed to a group.
fn drop_from(own: Ipv4Addr, sets: &[Set]) -> [Vec<Expressions>; 2] {
    let to_own = Pair { from: Ipv4Addr::UNSPECIFIED, to: own };
    let load_sender = vec![
        Expressions::Immediate(vec![
            Immediate::DestinationRegister(Register::Reg1),
            Immediate::Data(DataAttribute::Value(to_own.bytes())),
        ]),
        load_bytes(NETWORK_HEADER, ADDRESSES_OFFSET, 4),
    ];
    [drop_pairs(sets), [match_group_packets(), drop_listed(load_sender, sets)].concat()]
}

/// Returns two rules that apply `action` to packets from and to `port`.
fn on_port(protocol: u8, port: u16, action: &[Expressions]) -> [Vec<Expressions>; 2] {
    PORT_OFFSETS.map(|offset| {
        let condition = [
            load_meta(MetaKey::L4Proto),
            compare(Operator::Equal, vec![protocol]),
            load_bytes(TRANSPORT_HEADER, offset, 2),
            compare(Operator::Equal, port.to_be_bytes().to_vec()),
        ];
        [&condition, action].concat()
    })
}
