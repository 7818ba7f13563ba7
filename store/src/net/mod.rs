//! The transport below both protocols: addresses, TLS, and limits on unauthenticated connections.

mod address;
mod lobby;
mod stream;
pub(crate) mod tls;

pub use address::Address;
pub(crate) use lobby::{Lobby, Ticket};
pub use stream::Stream;
