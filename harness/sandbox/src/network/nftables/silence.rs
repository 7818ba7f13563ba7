//! A table that keeps the kernel of a node from sending anything.
//!
//! ```text
//! table ip schism-silence {       # and the same for ip6 and arp
//!     chain output { type filter hook output priority 0; policy drop;
//!         meta l4proto udp accept
//! } }
//! ```
//!
//! The table is in the node's own namespace, so no link fault and no capture sees what it drops. UDP passes, because
//! a drop would fail the `send` of a server that is about to be killed, and the kernel sends none by itself.

use std::io;

use netlink_packet_core::NLM_F_CREATE;
use netlink_packet_netfilter::NetfilterProtoFamily::{self, ARP, IPv4, IPv6};
use netlink_packet_netfilter::nftables::{
    ChainAttribute, ChainMessage, Hook, InetHookNumber, MetaKey, NfTablesMessage, Operator,
    RuleAttribute, RuleMessage, TableAttribute, TableMessage,
};

use super::Netfilter;
use super::message::batch;
use super::rule::{ACCEPT, DROP, compare, conclude, load_meta};

const TABLE: &str = "schism-silence";
const CHAIN: &str = "output";
const ARP_OUTPUT: InetHookNumber = InetHookNumber::Other(1);

#[derive(Debug)]
pub(in crate::network) struct SilenceFilter {
    netfilter: Netfilter,
    installed: Vec<NetfilterProtoFamily>,
}

impl SilenceFilter {
    /// *Requires* a thread in the node's namespace.
    pub(in crate::network) fn open() -> io::Result<SilenceFilter> {
        Ok(SilenceFilter { netfilter: Netfilter::open()?, installed: Vec::new() })
    }

    pub(in crate::network) fn is_installed(&self) -> bool {
        self.installed.contains(&IPv4)
    }

    pub(in crate::network) fn install(&mut self) -> io::Result<()> {
        if self.is_installed() {
            return Ok(());
        }
        // A kernel may be built without the first two. IPv4 is last, so that the kill follows it most closely.
        let _ = self.install_for(ARP, ARP_OUTPUT);
        let _ = self.install_for(IPv6, InetHookNumber::LocalOut);
        self.install_for(IPv4, InetHookNumber::LocalOut)
    }

    pub(in crate::network) fn remove(&mut self) -> io::Result<()> {
        for family in std::mem::take(&mut self.installed) {
            self.netfilter
                .commit(batch(family, vec![(NfTablesMessage::DeleteTable(table()), 0)]))?;
        }
        Ok(())
    }

    fn install_for(
        &mut self,
        family: NetfilterProtoFamily,
        hook: InetHookNumber,
    ) -> io::Result<()> {
        let chain = vec![
            ChainAttribute::Table(TABLE.into()),
            ChainAttribute::Name(CHAIN.into()),
            ChainAttribute::Hook(vec![Hook::Number(hook.into()), Hook::Priority(0)]),
            ChainAttribute::Policy(DROP),
            ChainAttribute::Type("filter".into()),
        ];
        let accept_udp = [
            load_meta(MetaKey::L4Proto),
            compare(Operator::Equal, vec![nix::libc::IPPROTO_UDP as u8]),
            conclude(ACCEPT),
        ];
        let rule = vec![
            RuleAttribute::Table(TABLE.into()),
            RuleAttribute::Chain(CHAIN.into()),
            RuleAttribute::Expressions(accept_udp.map(Into::into).into()),
        ];
        let changes = [
            NfTablesMessage::NewTable(table()),
            NfTablesMessage::NewChain(ChainMessage { attributes: chain }),
            NfTablesMessage::NewRule(RuleMessage { attributes: rule }),
        ];
        self.netfilter.commit(batch(family, changes.map(|it| (it, NLM_F_CREATE)).into()))?;
        self.installed.push(family);
        Ok(())
    }
}

fn table() -> TableMessage {
    TableMessage { attributes: vec![TableAttribute::Name(TABLE.into())] }
}
