//! Decides which commands a connection may send.

use crate::client::command::{Command, ConnectionCommand, Parsed, Refused, Touched};
use crate::config::Right;
use crate::operation::Operation;

/// The rights that `command` needs, all of them. A command without keys needs `admin` unless it is listed.
fn required_rights(command: &Command) -> &'static [Right] {
    match command {
        Command::Info { .. }
        | Command::Time
        | Command::DbSize
        | Command::ConfigGet { .. }
        | Command::Scan { .. } => &[Right::Read],
        Command::Key(it) if it.reveals_value() && it.operation != Operation::Read => {
            &[Right::Read, Right::Write]
        }
        _ => match command.touched() {
            Touched::Read(_) => &[Right::Read],
            Touched::Written(_) => &[Right::Write],
            Touched::All => &[Right::Admin],
        },
    }
}

/// A set of [`Right`]s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rights(u8);

impl Rights {
    pub(super) fn of(rights: &[Right]) -> Rights {
        Rights(rights.iter().fold(0, |bits, right| bits | (1 << *right as u8)))
    }

    fn has(self, right: Right) -> bool {
        self.0 & (1 << right as u8) != 0
    }
}

/// Refuses a request that `rights` do not cover. They are `None` if the client must log in first.
pub(super) fn authorize(rights: Option<Rights>, request: &Parsed) -> Result<(), Refused> {
    match (rights, request) {
        // `admin` includes the others, because backups read and write every key.
        (Some(rights), Parsed::Node(command)) if !rights.has(Right::Admin) => {
            match required_rights(command).iter().find(|right| !rights.has(**right)) {
                None => Ok(()),
                Some(Right::Read) => Err(Refused::NoPermission("read")),
                Some(Right::Write) => Err(Refused::NoPermission("write")),
                Some(Right::Admin) => Err(Refused::NoPermission("admin")),
            }
        }
        (Some(_), _)
        | (None, Parsed::Connection(ConnectionCommand::Quit | ConnectionCommand::Reset)) => Ok(()),
        (None, _) => Err(Refused::NotAuthenticated),
    }
}
