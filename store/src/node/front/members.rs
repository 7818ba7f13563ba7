//! The reply to `KV.MEMBERS`.

use resp::Reply;

use super::{ClientHandler, text};

impl ClientHandler {
    /// One entry for each member: what it is, and what this node believes of it.
    pub(super) fn members(&self) -> Reply {
        let members = self.maps.members().into_iter().map(|member| {
            let suspicions = member.suspicions.iter().map(|suspicion| {
                let seconds = format!("{:.1}", suspicion.for_ms as f64 / 1000.0);
                Reply::Array(vec![text(suspicion.by.to_string()), text(seconds)])
            });
            let fields = [
                ("node", text(member.member.node.clone())),
                ("client", text(member.member.client_address().to_string())),
                ("peer", text(member.member.peer_address().to_string())),
                ("weight", text(member.member.weight.to_string())),
                ("datacentre", text(member.member.datacentre.clone())),
                ("rack", text(member.member.rack.clone())),
                ("share", text(format!("{:.4}", member.share))),
                ("health", text(member.health.to_owned())),
                ("suspected-by", Reply::Array(suspicions.collect())),
                ("awaited", text(member.awaited.clone())),
            ];
            Reply::Map(fields.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
        });
        Reply::Array(members.collect())
    }
}
