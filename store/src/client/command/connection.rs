//! Commands that concern only the connection: its protocol version, its name, its end.

use bytes::Bytes;
use resp::Protocol;

use super::Refused;
use super::refused::shown;

/// A command that the connection answers itself.
#[derive(Clone, Debug, PartialEq)]
pub enum ConnectionCommand {
    /// `PING [message]`.
    Ping(Option<Bytes>),
    /// `ECHO message`.
    Echo(Bytes),
    /// `HELLO [2|3] [AUTH default password] [SETNAME name]`.
    Hello {
        /// The protocol version of this and all later replies; `None` to keep the current one.
        protocol: Option<Protocol>,
        /// The connection's new name.
        name: Option<Bytes>,
    },
    /// `AUTH default password`. A server with users takes the credentials out before parsing, and checks them.
    Auth,
    /// `SELECT 0`.
    Select,
    /// `CLIENT SETNAME name`; an empty name removes the current one.
    SetName(Bytes),
    /// `CLIENT GETNAME`.
    GetName,
    /// `CLIENT SETINFO option value`: accepted and ignored.
    SetInfo,
    /// `CLIENT ID`.
    Id,
    /// `CLIENT LIST` and `CLIENT INFO`: describe this connection only.
    Describe,
    /// `COMMAND` and `COMMAND INFO`: return no details.
    Commands,
    /// `COMMAND COUNT`.
    CommandCount,
    /// `COMMAND LIST`.
    CommandList,
    /// `COMMAND DOCS`: returns nothing.
    CommandDocs,
    /// `MULTI`: begins a transaction, whose commands are all refused.
    Multi,
    /// `EXEC`.
    Exec,
    /// `DISCARD`.
    Discard,
    /// `UNWATCH`: has no effect, as `WATCH` is refused.
    Unwatch,
    /// `RESET`: returns the connection to its initial state.
    Reset,
    /// `QUIT`.
    Quit,
    /// `CLIENT PIPELINE ORDERED` or `UNORDERED`.
    Pipeline {
        /// Whether commands on different linearizable keys take effect in their order.
        is_ordered: bool,
    },
}

/// Parses the command `name`; `None` if it does not concern the connection.
pub(super) fn parse(name: &str, arguments: &[Bytes]) -> Result<Option<ConnectionCommand>, Refused> {
    Ok(Some(match name {
        "ping" => ConnectionCommand::Ping(arguments.first().cloned()),
        "echo" => ConnectionCommand::Echo(arguments[0].clone()),
        "hello" => hello(arguments)?,
        "select" => select(&arguments[0])?,
        "client" => client(arguments)?,
        "command" => commands(arguments)?,
        "auth" => auth(arguments)?,
        "multi" => ConnectionCommand::Multi,
        "exec" => ConnectionCommand::Exec,
        "discard" => ConnectionCommand::Discard,
        "watch" => return Err(Refused::NoTransactions),
        "unwatch" => ConnectionCommand::Unwatch,
        "reset" => ConnectionCommand::Reset,
        "quit" => ConnectionCommand::Quit,
        _ => return Ok(None),
    }))
}

fn hello(arguments: &[Bytes]) -> Result<ConnectionCommand, Refused> {
    let Some((version, options)) = arguments.split_first() else {
        return Ok(ConnectionCommand::Hello { protocol: None, name: None });
    };
    let protocol = match integer(version).ok_or(Refused::ProtocolNotAnInteger)? {
        2 => Protocol::Resp2,
        3 => Protocol::Resp3,
        _ => return Err(Refused::UnsupportedProtocol),
    };
    let (mut name, mut options) = (None, options);
    loop {
        options = match options {
            [] => return Ok(ConnectionCommand::Hello { protocol: Some(protocol), name }),
            [option, user, _, rest @ ..] if option.eq_ignore_ascii_case(b"auth") => {
                authenticate(user)?;
                rest
            }
            [option, wanted, rest @ ..] if option.eq_ignore_ascii_case(b"setname") => {
                name = Some(client_name(wanted)?);
                rest
            }
            _ => return Err(Refused::Syntax),
        };
    }
}

/// `AUTH` without a user is refused, as in Redis: the client expects this node to have a password.
fn auth(arguments: &[Bytes]) -> Result<ConnectionCommand, Refused> {
    match arguments {
        [user, _] => authenticate(user).map(|()| ConnectionCommand::Auth),
        _ => Err(Refused::NoPassword),
    }
}

/// Without `auth` the only user is `default`, with any password, as in a Redis without a configured one.
fn authenticate(user: &Bytes) -> Result<(), Refused> {
    if user == "default" { Ok(()) } else { Err(Refused::WrongPassword) }
}

fn select(index: &Bytes) -> Result<ConnectionCommand, Refused> {
    match integer(index) {
        Some(0) => Ok(ConnectionCommand::Select),
        Some(_) => Err(Refused::DatabaseIndex),
        None => Err(Refused::NotAnInteger),
    }
}

fn client(arguments: &[Bytes]) -> Result<ConnectionCommand, Refused> {
    let (subcommand, arguments) = subcommand(arguments);
    let arity = |wanted: bool, command| {
        if wanted { Ok(command) } else { Err(Refused::Arity(format!("client|{subcommand}"))) }
    };
    match subcommand.as_str() {
        "setname" => match arguments {
            [name] => Ok(ConnectionCommand::SetName(client_name(name)?)),
            _ => Err(Refused::Arity("client|setname".to_owned())),
        },
        "pipeline" => match arguments {
            [mode] => match &mode.to_ascii_lowercase()[..] {
                b"ordered" => Ok(ConnectionCommand::Pipeline { is_ordered: true }),
                b"unordered" => Ok(ConnectionCommand::Pipeline { is_ordered: false }),
                _ => Err(Refused::Syntax),
            },
            _ => Err(Refused::Arity("client|pipeline".to_owned())),
        },
        "getname" => arity(arguments.is_empty(), ConnectionCommand::GetName),
        "setinfo" => arity(arguments.len() == 2, ConnectionCommand::SetInfo),
        "id" => arity(arguments.is_empty(), ConnectionCommand::Id),
        "list" => Ok(ConnectionCommand::Describe),
        "info" => arity(arguments.is_empty(), ConnectionCommand::Describe),
        _ => Err(Refused::UnknownSubcommand(subcommand)),
    }
}

fn commands(arguments: &[Bytes]) -> Result<ConnectionCommand, Refused> {
    if arguments.is_empty() {
        return Ok(ConnectionCommand::Commands);
    }
    let (subcommand, _) = subcommand(arguments);
    match subcommand.as_str() {
        "info" => Ok(ConnectionCommand::Commands),
        "count" => Ok(ConnectionCommand::CommandCount),
        "list" => Ok(ConnectionCommand::CommandList),
        "docs" => Ok(ConnectionCommand::CommandDocs),
        _ => Err(Refused::UnknownSubcommand(subcommand)),
    }
}

/// Splits off the name of a subcommand. *Requires* at least one argument.
fn subcommand(arguments: &[Bytes]) -> (String, &[Bytes]) {
    (shown(&arguments[0], 128).to_ascii_lowercase(), &arguments[1..])
}

fn client_name(name: &Bytes) -> Result<Bytes, Refused> {
    if name.iter().all(u8::is_ascii_graphic) { Ok(name.clone()) } else { Err(Refused::ClientName) }
}

fn integer(bytes: &Bytes) -> Option<i64> {
    std::str::from_utf8(bytes).ok()?.parse().ok()
}
