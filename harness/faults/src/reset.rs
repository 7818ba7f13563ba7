//! The `reset` fault: resets the TCP connections between running nodes, in repeated *rounds*.
//!
//! A short partition only delays data, because TCP retransmits it. A reset discards data that the sender has already
//! written, so the application must reconnect and resend. Little data is in flight on a fast network, so each receiver
//! is paused briefly before its reset, and unread data piles up in its socket buffers.

use std::num::NonZeroU16;

use itertools::Itertools as _;
use plan::fault::direction::Direction;
use plan::fault::links::{LinkSelection, describe_links};
use sandbox::network::fabric::{CLIENTS, HARNESS_ADDRESS};
use sandbox::process::{Connections, ResetEvidence};
use tokio::time::Instant;

use super::prelude::*;

/// The time between two rounds, in which nodes can reconnect.
const ROUND_INTERVAL: Duration = Duration::from_millis(200);
/// In each round, one receiving node is paused this long before its reset, so that unread data piles up.
const FIRST_RECEIVER_PAUSE: Duration = Duration::from_millis(60);
/// The other receivers are paused only until the stop signal has reached all their threads.
const OTHER_RECEIVER_PAUSE: Duration = Duration::from_millis(2);

fault_options! {
    /// Parameters of connection resets.
    pub struct ResetSpec {
        /// Resets the connections between these groups of nodes.
        #[serde(default, deserialize_with = "selector::lists", skip_serializing_if = "Vec::is_empty")]
        #[schemars(with = "Vec<Selectors>")]
        groups: Vec<Vec<String>>,
        /// Only connections with this port at one end; default: all.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        port: Option<NonZeroU16>,
        /// Resets the connections between the chosen nodes and their clients instead; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        clients: bool,
    }
    selectors: groups // Declares that this field holds node selectors, such as `n1` or `leader`.
}

impl ResetSpec {
    /// Says how links are chosen. Partitions also choose by *shapes*, such as `halves`, but a reset has none.
    fn selection(&self) -> LinkSelection<'_> {
        let (groups, direction, clients) = (&self.groups, Direction::Both, self.clients);
        LinkSelection { common: self.common(), shapes: &[], groups, direction, clients }
    }
}

/// One planned injection (an *act*): the directed links whose connections are reset.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResetAct {
    links: Grudge, // Jepsen's name for a set of directed links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    port: Option<NonZeroU16>,
}

impl_affected!(ResetAct.links); // Tells the planner which field names the affected nodes.

/// The state of one active `reset` fault.
pub struct Reset {
    act: ResetAct,
    rounds: u64,
    next_round: Instant,
    total: ResetEvidence,
}

impl Fault for Reset {
    type Options = ResetSpec;
    type Act = ResetAct;
    type Nemesis = Reset;

    const INFO: FaultInfo = FaultInfo {
        name: "reset",
        about: "TCP connections between running nodes are reset, about four times a second. Unlike a short \
               partition, this discards data that was already sent. Before each reset, one of the nodes is paused \
               for 60 ms, and loses what arrives meanwhile. Connections of clients stay open, unless `clients` is set.",
        evidence: "connections reset, and unread bytes discarded",
        example: "reset: { every: 2s, lasting: 1s }",
        nodes_help: "Resets the connections of some of these to all other nodes; default: any.",
        tags: &[FaultTag::NeedsNamespaces],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &ResetSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        spec.selection().validate(/* shapes_key */ "shapes", suite, path)
    }

    fn describe_options(spec: &ResetSpec) -> OptionsInfo {
        OptionsInfo { affects_client_links: spec.clients, ..OptionsInfo::default() }
    }

    fn draw(spec: &ResetSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let links = spec.selection().draw(/* shape */ None, cx, rng);
        vec![cx.for_whole_window(ResetAct { links, port: spec.port })] // The act spans all the time planned for it.
    }

    fn describe_act(act: &ResetAct) -> ActInfo {
        let port = act.port.map_or_default(|port| format!(", port {port}"));
        ActInfo::new(act, describe_links(&act.links) + &port)
    }

    fn nemesis(act: ResetAct) -> Reset {
        Reset { act, rounds: 0, next_round: Instant::now(), total: ResetEvidence::default() }
    }
}

#[async_trait]
impl Nemesis for Reset {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let port = self.act.port.map(u16::from);
        let node_addresses =
            cx.cluster.addresses().into_iter().map(|(node, address)| (node, address.ip()));
        // `CLIENTS` is a pseudo-node that stands for all clients. They connect from the harness's address.
        let addresses =
            node_addresses.chain([(CLIENTS.to_owned(), HARNESS_ADDRESS.into())]).collect_vec();
        let receivers = self.act.links.pairs().map(|(_, to)| to);
        let receivers = receivers.filter(|node| *node != CLIENTS).unique().collect_vec();
        // Only the first receiver gets the long pause. The receivers take turns at being first, so that each direction
        // of a link loses data at some time. `cx.fault` is this fault's number in the plan.
        let first = (cx.fault + self.rounds) as usize % receivers.len().max(1);
        for (index, node) in receivers[first..].iter().chain(&receivers[..first]).enumerate() {
            let senders = addresses.iter().filter(|(sender, _)| self.act.links.cuts(sender, node));
            let peers = senders.map(|(_, address)| *address).collect();
            let pause = if index == 0 { FIRST_RECEIVER_PAUSE } else { OTHER_RECEIVER_PAUSE };
            let reset =
                cx.cluster.node(node)?.reset_connections(Connections { peers, port }, pause);
            let ResetEvidence { connections, discarded_bytes } = reset.await?.unwrap_or_default();
            self.total.connections += connections;
            self.total.discarded_bytes += discarded_bytes;
        }
        (self.rounds, self.next_round) = (self.rounds + 1, Instant::now() + ROUND_INTERVAL);
        cx.evidence.set_effective(self.total.connections > 0);
        cx.evidence.note("connections reset", self.total.connections);
        cx.evidence.note("bytes discarded", self.total.discarded_bytes);
        Ok(())
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if Instant::now() < self.next_round { Ok(()) } else { self.inject(cx).await }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if self.total.connections == 0 {
            cx.evidence
                .note(FaultWindow::REASON, "the nodes had no matching TCP connection to reset");
        } else if self.total.discarded_bytes == 0 {
            let unchecked = "whether nodes resend lost data: a `reset` hit only idle connections";
            cx.evidence.note_unchecked(unchecked);
        }
        Ok(Healed::Done)
    }
}
