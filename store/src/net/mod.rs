//! The transport below both protocols: addresses, and limits on unauthenticated connections.

mod lobby;

pub(crate) use lobby::{Lobby, Ticket};
