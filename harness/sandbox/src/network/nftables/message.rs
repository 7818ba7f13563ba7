//! Wraps changes of the packet filter into netlink messages.

use netlink_packet_core::{NLM_F_ACK, NLM_F_REQUEST, NetlinkMessage};
use netlink_packet_netfilter::nftables::NfTablesMessage;
use netlink_packet_netfilter::none::ControlMessage;
use netlink_packet_netfilter::{
    NetfilterHeader, NetfilterMessage, NetfilterMessageInner, NetfilterProtoFamily,
};

pub(in crate::network) type Message = NetlinkMessage<NetfilterMessage>;

const SUBSYSTEM_NFTABLES: u16 = 10;

/// Returns `BEGIN change* END`. Only the last change asks for an acknowledgement: the kernel
/// answers after it has applied or rejected the whole batch, so one acknowledgement covers all.
/// Errors are sent without being asked for.
pub(super) fn batch(
    family: NetfilterProtoFamily,
    changes: Vec<(NfTablesMessage, u16)>,
) -> Vec<Message> {
    let marker = |kind: ControlMessage| {
        message(NetfilterProtoFamily::Unspec, SUBSYSTEM_NFTABLES, kind.into(), 0)
    };
    let last = changes.len().saturating_sub(1);
    let mut messages = vec![marker(ControlMessage::BatchBegin)];
    messages.extend(changes.into_iter().enumerate().map(|(position, (change, flags))| {
        let ack = if position == last { NLM_F_ACK } else { 0 };
        message(family, 0, change.into(), flags | ack)
    }));
    messages.push(marker(ControlMessage::BatchEnd));
    messages
}

pub(super) fn message(
    family: NetfilterProtoFamily,
    resource: u16,
    inner: NetfilterMessageInner,
    flags: u16,
) -> Message {
    let header = NetfilterHeader::new(family, 0, resource);
    let mut message = NetlinkMessage::from(NetfilterMessage::new(header, inner));
    message.header.flags = NLM_F_REQUEST | flags;
    message
}
