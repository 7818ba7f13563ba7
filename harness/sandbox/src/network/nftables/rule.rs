//! The chain of the packet filter, and the expressions of which its rules are made.

use netlink_packet_netfilter::nftables::{
    ChainAttribute, ChainMessage, Cmp, DataAttribute, Expressions, Hook, Immediate, InetHookNumber,
    Lookup, Meta, MetaKey, NfTablesMessage, Operator, Payload, Register, RuleAttribute,
    RuleMessage, Verdict, VerdictAttribute,
};

use super::TABLE;
use super::set::Set;

pub(super) const CHAIN: &str = "cuts";
pub(super) const ACCEPT: u32 = 1;
pub(super) const DROP: u32 = 0;
/// `NFT_PAYLOAD_NETWORK_HEADER`.
pub(super) const NETWORK_HEADER: u32 = 1;
pub(super) const ADDRESSES_OFFSET: u32 = 12;
/// The type of a packet that is addressed to this host alone.
const PACKET_HOST: u8 = 0;

/// Returns the message that creates the chain at `hook`. It accepts what no rule drops.
pub(super) fn chain(name: &str, hook: InetHookNumber) -> NfTablesMessage {
    let attributes = vec![
        ChainAttribute::Table(TABLE.into()),
        ChainAttribute::Name(name.into()),
        ChainAttribute::Hook(vec![Hook::Number(hook.into()), Hook::Priority(0)]),
        ChainAttribute::Policy(ACCEPT),
        ChainAttribute::Type("filter".into()),
    ];
    NfTablesMessage::NewChain(ChainMessage { attributes })
}

pub(super) fn delete_chain(name: &str) -> NfTablesMessage {
    let attributes = vec![ChainAttribute::Table(TABLE.into()), ChainAttribute::Name(name.into())];
    NfTablesMessage::DeleteChain(ChainMessage { attributes })
}

pub(super) fn add(chain: &str, rule: Vec<Expressions>) -> NfTablesMessage {
    let expressions = rule.into_iter().map(Into::into).collect();
    let attributes = vec![
        RuleAttribute::Table(TABLE.into()),
        RuleAttribute::Chain(chain.into()),
        RuleAttribute::Expressions(expressions),
    ];
    NfTablesMessage::NewRule(RuleMessage { attributes })
}

/// Drops packets whose pair is in all of these sets.
pub(super) fn drop_pairs(sets: &[Set]) -> Vec<Expressions> {
    drop_listed(load_addresses(), sets)
}

/// Drops packets for which `load` gives a pair that is in all of these sets.
pub(super) fn drop_listed(load: Vec<Expressions>, sets: &[Set]) -> Vec<Expressions> {
    [load, look_up(sets), vec![conclude(DROP)]].concat()
}

/// Goes on with the rule only if the packet's pair is in all of these sets.
pub(super) fn match_pairs(sets: &[Set]) -> Vec<Expressions> {
    [load_addresses(), look_up(sets)].concat()
}

/// Source and destination are adjacent in an IPv4 header, so one load gives a directed pair.
fn load_addresses() -> Vec<Expressions> {
    vec![load_bytes(NETWORK_HEADER, ADDRESSES_OFFSET, 8)]
}

fn look_up(sets: &[Set]) -> Vec<Expressions> {
    let in_set = |set: &Set| {
        Expressions::Lookup(vec![Lookup::Set(set.name()), Lookup::SourceRegister(Register::Reg1)])
    };
    sets.iter().map(in_set).collect()
}

/// Goes on with the rule only for multicast and broadcast packets.
pub(super) fn match_group_packets() -> Vec<Expressions> {
    vec![load_meta(MetaKey::PacketType), compare(Operator::NotEqual, vec![PACKET_HOST])]
}

pub(super) fn load_bytes(header: u32, offset: u32, bytes: u32) -> Expressions {
    Expressions::Payload(vec![
        Payload::DestinationRegister(Register::Reg1),
        Payload::Base(header),
        Payload::Offset(offset),
        Payload::Len(bytes),
    ])
}

pub(super) fn load_meta(key: MetaKey) -> Expressions {
    Expressions::Meta(vec![Meta::Key(key), Meta::DestinationRegister(Register::Reg1)])
}

/// Goes on with the rule only if what was loaded last compares so with `bytes`.
pub(super) fn compare(how: Operator, bytes: Vec<u8>) -> Expressions {
    Expressions::Cmp(vec![
        Cmp::SourceRegister(Register::Reg1),
        Cmp::Op(how),
        Cmp::Data(DataAttribute::Value(bytes)),
    ])
}

pub(super) fn conclude(verdict: u32) -> Expressions {
    let code = VerdictAttribute::Code(Verdict::Other(verdict));
    Expressions::Immediate(vec![
        Immediate::DestinationRegister(Register::Verdict),
        Immediate::Data(DataAttribute::Verdict(vec![code])),
    ])
}
