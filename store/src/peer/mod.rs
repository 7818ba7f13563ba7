//! Communication between nodes: one multiplexed connection in each direction, and its messages.
//!
//! Every node has one outgoing [`Link`] to every other. It carries requests, and answers in any
//! order, matched by number. Requests from other nodes arrive on connections that *they* opened
//! ([`listen`]). So two nodes share two connections, and each side decides alone when its own is
//! dead.
//!
//! A partition drops packets silently. An established connection then hangs, and the kernel would
//! wait for minutes to close it; after healing, its next retransmission may be seconds away. So a
//! link with open requests that receives nothing for half a second is closed and dialled again, and
//! a dial is abandoned after a third of a second and repeated. So nodes are connected again well
//! within a second of healing.
//!
//! The protocol: frames of a four-byte big-endian length and a protobuf message ([`message`]); the
//! first frame in each direction is a handshake ([`frame`]).
//!
//! A connection is closed when a reply is due and nothing has arrived for 500 ms, and is redialled after 10 to
//! 160 ms. An idle connection is probed every 150 ms. Above 20 nodes, redialling and probing slow down in
//! proportion to the cluster size; otherwise the connections of 50 nodes would keep two cores busy.
//! A stall of this node, such as a pause of its process, does not count as silence of the other.

mod arrivals;
#[doc(hidden)]
pub mod backlog;
mod ballots;
mod call_error;
mod copies;
pub mod frame;
pub mod gossip;
pub mod grace;
mod holdings;
mod link;
mod listener;
pub mod message;
mod outbox;
mod peers;
mod pending;
mod ranges;
mod roots;
mod status;
#[doc(hidden)]
pub mod traffic;
mod transport;
mod turn;
mod update;
mod vetting;

pub use call_error::CallError;
pub use link::{Link, Timing};
pub(crate) use listener::listen_with;
pub use listener::{Asker, Handler, listen};
pub use outbox::Urgency;
pub use peers::Peers;
pub use pending::Waiter;
pub(crate) use transport::Transport;
