//! Why a request was refused before it had any effect: definite errors, with the messages of Redis.

use std::fmt::Write;

use bytes::Bytes;

/// Why a request was refused. Prints as the text of the error reply.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// There is no command of this name. Shows the name and the first arguments, as Redis does.
    #[error("ERR unknown command '{name}', with args beginning with: {beginning}")]
    UnknownCommand {
        /// The name as the client wrote it.
        name: String,
        /// The arguments, each in quotes and followed by a space.
        beginning: String,
    },
    /// The command has no such subcommand.
    #[error("ERR unknown subcommand '{0}'")]
    UnknownSubcommand(String),
    /// The number of arguments is wrong.
    #[error("ERR wrong number of arguments for '{0}' command")]
    Arity(String),
    /// The combination of arguments is invalid.
    #[error("ERR syntax error")]
    Syntax,
    /// An option of Redis that this store does not have.
    #[error("ERR option '{0}' is not supported")]
    UnsupportedOption(String),
    /// The value of `R` or `W` is invalid.
    #[error(
        "ERR {option} is ONE, QUORUM, ALL, LOCAL_ONE, LOCAL_QUORUM, LOCAL_ALL, EACH_QUORUM or a number from 1, not '{value}'"
    )]
    Level {
        /// `R` or `W`.
        option: &'static str,
        /// The value as the client wrote it.
        value: String,
    },
    /// A number was expected.
    #[error("ERR value is not an integer or out of range")]
    NotAnInteger,
    /// There is one database, of index 0.
    #[error("ERR DB index is out of range")]
    DatabaseIndex,
    /// `HELLO` with an unknown protocol version.
    #[error("NOPROTO unsupported protocol version")]
    UnsupportedProtocol,
    /// `HELLO` with a version that is not a number.
    #[error("ERR Protocol version is not an integer or out of range")]
    ProtocolNotAnInteger,
    /// `AUTH password`. Some clients look for exactly this message.
    #[error(
        "ERR AUTH <password> called without any password configured for the default user. \
         Are you sure your configuration is correct?"
    )]
    NoPassword,
    /// The user does not exist, or the password is wrong.
    #[error("WRONGPASS invalid username-password pair or user is disabled.")]
    WrongPassword,
    /// `WATCH`, or a command between `MULTI` and `EXEC`.
    #[error(
        "ERR transactions are not supported, and nothing was done: \
         send commands without MULTI, as redis-py does with pipeline(transaction=False)"
    )]
    NoTransactions,
    /// `EXEC`, at the end of a transaction.
    #[error(
        "EXECABORT Transaction discarded because transactions are not supported; nothing was done"
    )]
    Aborted,
    /// `MULTI` within a transaction.
    #[error("ERR MULTI calls can not be nested")]
    NestedMulti,
    /// `EXEC` or `DISCARD` outside of a transaction.
    #[error("ERR {0} without MULTI")]
    WithoutMulti(&'static str),
    /// A line of an HTTP request. The connection must be closed, because a web page can make a
    /// browser send any lines after it.
    #[error("ERR this port speaks RESP, not HTTP: the connection is closed")]
    Http,
    /// A client's name contains a space or an unprintable byte.
    #[error("ERR Client names cannot contain spaces, newlines or special characters.")]
    ClientName,
    /// The expiry time of this command is out of range.
    #[error("ERR invalid expire time in '{0}' command")]
    ExpireTime(&'static str),
    /// The cursor of `SCAN` is not one that a node has returned.
    #[error("ERR invalid cursor")]
    Cursor,
    /// The client must log in first.
    #[error("NOAUTH Authentication required.")]
    NotAuthenticated,
    /// The user lacks this right.
    #[error("NOPERM this user has no permissions to run this command: it needs the right '{0}'")]
    NoPermission(&'static str),
    /// A command for Lua scripts, by which many libraries release their locks.
    #[error(
        "ERR unknown command '{0}': scripts are not supported. To release a lock, send \
         DELEX key IFEQ token; see docs/store/commands.md#locks"
    )]
    NoScripts(String),
}

/// The number of bytes of the arguments that an error shows.
const SHOWN_BYTES: usize = 128;

impl Refused {
    /// The error for an unknown command `name`.
    pub(super) fn unknown(name: &Bytes, arguments: &[Bytes]) -> Refused {
        let is_header = name.get(..5).is_some_and(|begin| begin.eq_ignore_ascii_case(b"host:"));
        if is_header || name.eq_ignore_ascii_case(b"post") {
            return Refused::Http;
        }
        if ["eval", "evalsha", "script"].iter().any(|it| name.eq_ignore_ascii_case(it.as_bytes())) {
            return Refused::NoScripts(shown(name, SHOWN_BYTES));
        }
        Refused::unknown_command(name, arguments)
    }

    fn unknown_command(name: &Bytes, arguments: &[Bytes]) -> Refused {
        let mut beginning = String::new();
        for argument in arguments {
            let Some(room) = SHOWN_BYTES.checked_sub(beginning.len()).filter(|&room| room > 0)
            else {
                break;
            };
            write!(beginning, "'{}' ", shown(argument, room))
                .expect("writing to a String cannot fail");
        }
        Refused::UnknownCommand { name: shown(name, SHOWN_BYTES), beginning }
    }
}

/// The first `bytes_max` bytes of `bytes` as text.
pub(super) fn shown(bytes: &[u8], bytes_max: usize) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(bytes_max)]).into_owned()
}
