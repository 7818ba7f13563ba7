//! Parses the arguments of a request into a command.

use std::mem::take;

use bytes::Bytes;
use smallvec::SmallVec;

use super::connection::{self, ConnectionCommand};
use super::options::{Allowed, Options};
use super::refused::shown;
use super::{ClusterChangeCommand, Command, Keys, Refused, RepairScope, key, table};

/// A parsed request.
#[derive(Clone, Debug, PartialEq)]
pub enum Parsed {
    /// A command for the node.
    Node(Command),
    /// A command for the connection on which it arrived.
    Connection(ConnectionCommand),
}

/// Parses the arguments of one request, of which the first is its name. Arguments that the command
/// needs are moved out of the list.
///
/// *Requires* at least one argument, as [`RequestDecoder`](resp::RequestDecoder) returns.
pub fn parse(request: &mut [Bytes]) -> Result<Parsed, Refused> {
    let (name, arguments) = request.split_first_mut().ok_or(Refused::Syntax)?;
    let row = table::find(name).ok_or_else(|| Refused::unknown(name, arguments))?;
    if !row.arguments.contains(&arguments.len()) {
        return Err(Refused::Arity(row.name.to_owned()));
    }
    if let Some(command) = connection::parse(row.name, arguments)? {
        return Ok(Parsed::Connection(command));
    }
    node_command(row.name, arguments).map(Parsed::Node)
}

fn node_command(name: &'static str, arguments: &mut [Bytes]) -> Result<Command, Refused> {
    Ok(match name {
        "get" => Command::Get { keys: taken(arguments), many: false },
        "mget" => Command::Get { keys: taken(arguments), many: true },
        "set" if let [key, value] = arguments => {
            Command::Set { pairs: SmallVec::from([(take(key), take(value))]) }
        }
        "scan" => scan(arguments)?,
        "mset" => mset(arguments)?,
        "del" | "unlink" => Command::Delete { keys: taken(arguments) },
        "exists" => Command::Exists { keys: taken(arguments) },
        "kv.get" => kv_get(arguments)?,
        "kv.put" => kv_put(&arguments[0], Some(&arguments[1]), &arguments[2..])?,
        "kv.del" => kv_put(&arguments[0], None, &arguments[1..])?,
        "kv.restore" => {
            Command::KvRestore { key: take(&mut arguments[0]), values: arguments[1..].to_vec() }
        }
        "kv.restoreat" => Command::KvRestoreAt {
            expires_ms: positive(&arguments[1])?.ok_or(Refused::ExpireTime(name))?,
            key: take(&mut arguments[0]),
            value: take(&mut arguments[2]),
        },
        "kv.inspect" => Command::KvInspect { key: arguments[0].clone() },
        "kv.replica" => Command::KvReplica { key: arguments[0].clone() },
        "kv.repair" => Command::KvRepair(match arguments.first() {
            None => RepairScope::All,
            Some(word) if word.eq_ignore_ascii_case(b"accept-loss") => RepairScope::AcceptLoss,
            Some(node) => RepairScope::With(text(node)),
        }),
        "kv.backup" => Command::KvBackup(arguments.concat().into()),
        "kv.roots" => Command::KvRoots,
        "kv.members" => Command::KvMembers,
        "kv.keyspaces" => Command::KvKeyspaces,
        "kv.map" => Command::KvMap,
        "kv.change" => Command::KvChange(change(arguments)?),
        "info" => info(arguments)?,
        "dbsize" => Command::DbSize,
        "time" => Command::Time,
        "config" => config(arguments)?,
        _ => Command::Key(Box::new(key::parse(name, arguments)?)),
    })
}

/// Moves all arguments out of the list, without copying them.
fn taken(arguments: &mut [Bytes]) -> Keys {
    arguments.iter_mut().map(take).collect()
}

fn scan(arguments: &[Bytes]) -> Result<Command, Refused> {
    let cursor = text(&arguments[0]).parse().map_err(|_| Refused::Cursor)?;
    let (mut pattern, mut count, mut wants_strings) = (Bytes::from_static(b"*"), 10, true);
    for option in arguments[1..].chunks(2) {
        match (&option[0].to_ascii_uppercase()[..], option.get(1).ok_or(Refused::Syntax)?) {
            (b"MATCH", glob) => pattern = glob.clone(),
            (b"COUNT", number) => count = positive(number)?.ok_or(Refused::Syntax)?,
            (b"TYPE", name) => wants_strings = name.eq_ignore_ascii_case(b"string"),
            _ => return Err(Refused::Syntax),
        }
    }
    Ok(Command::Scan { cursor, pattern: wants_strings.then_some(pattern), count })
}

/// Parses an integer, and returns `None` unless it is positive.
fn positive(number: &[u8]) -> Result<Option<u64>, Refused> {
    Ok(u64::try_from(key::integer(number)?).ok().filter(|number| *number > 0))
}

fn mset(arguments: &[Bytes]) -> Result<Command, Refused> {
    let (pairs, []) = arguments.as_chunks() else { return Err(Refused::Arity("mset".to_owned())) };
    Ok(Command::Set {
        pairs: pairs.iter().map(|[key, value]| (key.clone(), value.clone())).collect(),
    })
}

fn kv_get(arguments: &[Bytes]) -> Result<Command, Refused> {
    let options = Options::parse(&arguments[1..], Allowed::Read)?;
    Ok(Command::KvGet { key: arguments[0].clone(), r: options.r })
}

fn kv_put(key: &Bytes, value: Option<&Bytes>, options: &[Bytes]) -> Result<Command, Refused> {
    let Options { context, r, w } = Options::parse(options, Allowed::Write)?;
    Ok(Command::KvPut { key: key.clone(), value: value.cloned(), context, r, w })
}

fn change(arguments: &[Bytes]) -> Result<ClusterChangeCommand, Refused> {
    let (what, rest) = arguments.split_first().ok_or(Refused::Syntax)?;
    match (what.to_ascii_uppercase().as_slice(), rest) {
        (b"LEAVE", [node]) => Ok(ClusterChangeCommand::Leave(text(node))),
        (b"REMOVE", [node]) => {
            Ok(ClusterChangeCommand::Remove { node: text(node), accepts_loss: false })
        }
        (b"REMOVE", [node, option]) if option.eq_ignore_ascii_case(b"ACCEPT-LOSS") => {
            Ok(ClusterChangeCommand::Remove { node: text(node), accepts_loss: true })
        }
        (b"WEIGHT", [node, weight]) => {
            let weight = text(weight).parse().map_err(|_| Refused::NotAnInteger)?;
            Ok(ClusterChangeCommand::Weight(text(node), weight))
        }
        (b"CANCEL", []) => Ok(ClusterChangeCommand::Cancel),
        (b"ADD-KEYSPACE", [name, yaml]) => {
            Ok(ClusterChangeCommand::AddKeyspace(text(name), text(yaml)))
        }
        (b"ALTER-KEYSPACE", [name, yaml]) => {
            Ok(ClusterChangeCommand::AlterKeyspace(text(name), text(yaml)))
        }
        (b"DROP-KEYSPACE", [name]) => {
            Ok(ClusterChangeCommand::DropKeyspace { name: text(name), accepts_loss: false })
        }
        (b"DROP-KEYSPACE", [name, option]) if option.eq_ignore_ascii_case(b"ACCEPT-LOSS") => {
            Ok(ClusterChangeCommand::DropKeyspace { name: text(name), accepts_loss: true })
        }
        (
            b"LEAVE" | b"REMOVE" | b"WEIGHT" | b"CANCEL" | b"ADD-KEYSPACE" | b"ALTER-KEYSPACE"
            | b"DROP-KEYSPACE",
            _,
        ) => Err(Refused::Syntax),
        _ => Err(Refused::UnknownSubcommand(shown(what, 128))),
    }
}

fn info(arguments: &[Bytes]) -> Result<Command, Refused> {
    match arguments {
        [] => Ok(Command::Info { section: None }),
        [section] => Ok(Command::Info { section: Some(text(section)) }),
        _ => Err(Refused::Syntax),
    }
}

fn config(arguments: &[Bytes]) -> Result<Command, Refused> {
    match arguments {
        [get, patterns @ ..] if get.eq_ignore_ascii_case(b"get") => match patterns {
            [] => Err(Refused::Arity("config|get".to_owned())),
            _ => Ok(Command::ConfigGet { patterns: patterns.iter().map(text).collect() }),
        },
        _ => Err(Refused::UnknownSubcommand(shown(&arguments[0], 128))),
    }
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Level;
    use resp::Protocol;

    fn asked(request: &str) -> Result<Parsed, String> {
        let mut words: Vec<Bytes> =
            request.split(' ').map(|word| Bytes::copy_from_slice(word.as_bytes())).collect();
        parse(&mut words).map_err(|refused| refused.to_string())
    }

    fn refused(request: &str) -> String {
        asked(request).expect_err("refused")
    }

    fn node(request: &str) -> Command {
        match asked(request) {
            Ok(Parsed::Node(command)) => command,
            other => panic!("{request}: {other:?}"),
        }
    }

    fn keys(names: &[&'static str]) -> Keys {
        names.iter().map(|name| Bytes::from(*name)).collect()
    }

    #[test]
    fn names_and_options_are_read_in_any_case() {
        assert_eq!(node("gEt k"), Command::Get { keys: keys(&["k"]), many: false });
        assert_eq!(node("MGET a b"), Command::Get { keys: keys(&["a", "b"]), many: true });
        let read = Command::KvGet { key: "k".into(), r: Some(Level::Quorum) };
        assert_eq!(node("kv.get k r quorum"), read);
    }

    #[test]
    fn options_come_in_any_order() {
        let put = Command::KvPut {
            key: "k".into(),
            value: Some("v".into()),
            context: Some("c".into()),
            r: Some(Level::One),
            w: Some(Level::Count(3)),
        };
        assert_eq!(node("KV.PUT k v W 3 CONTEXT c R ONE"), put);
        let Command::KvPut { value: None, w: Some(Level::All), .. } = node("KV.DEL k W all") else {
            panic!("a removal with its level")
        };
    }

    #[test]
    fn options_that_do_not_belong_are_refused() {
        for request in ["KV.GET k W 1", "KV.GET k R", "KV.PUT k v R 1 R 1", "KV.DEL k X 1"] {
            assert_eq!(refused(request), "ERR syntax error", "{request}");
        }
        for value in ["0", "-1", "SOME", "1.5"] {
            let expected = format!(
                "ERR R is ONE, QUORUM, ALL, LOCAL_ONE, LOCAL_QUORUM, LOCAL_ALL, EACH_QUORUM or a number from 1, not '{value}'"
            );
            assert_eq!(refused(&format!("KV.GET k R {value}")), expected);
        }
    }

    #[test]
    fn arity_is_refused_as_redis_does() {
        for (request, name) in [
            ("GET", "get"),
            ("GET a b", "get"),
            ("SET a", "set"),
            ("MSET a 1 b", "mset"),
            ("KV.ROOTS x", "kv.roots"),
            ("KV.REPAIR n1 n2", "kv.repair"),
            ("CONFIG GET", "config|get"),
            ("CLIENT SETNAME", "client|setname"),
            ("PING a b", "ping"),
        ] {
            let expected = format!("ERR wrong number of arguments for '{name}' command");
            assert_eq!(refused(request), expected, "{request}");
        }
    }

    #[test]
    fn an_unknown_option_is_refused() {
        assert_eq!(refused("SET k v nonsense"), "ERR syntax error");
    }

    #[test]
    fn an_unknown_command_shows_a_bounded_beginning_of_its_arguments() {
        let long = "x".repeat(500);
        let shown = refused(&format!("FOO {long} b"));
        let x = "x".repeat(128);
        assert_eq!(shown, format!("ERR unknown command 'FOO', with args beginning with: '{x}' "));
    }

    #[test]
    fn hello_speaks_two_versions_and_takes_its_options_in_any_order() {
        assert_eq!(refused("HELLO 4"), "NOPROTO unsupported protocol version");
        assert!(refused("HELLO three").starts_with("ERR Protocol version is not an integer"));
        let hello = |name: Option<&'static str>| {
            let (protocol, name) = (Some(Protocol::Resp3), name.map(Bytes::from));
            Ok(Parsed::Connection(ConnectionCommand::Hello { protocol, name }))
        };
        assert_eq!(asked("HELLO 3 SETNAME me"), hello(Some("me")));
        assert_eq!(asked("HELLO 3 AUTH default x"), hello(None));
        assert_eq!(asked("HELLO 3 auth default x setname me"), hello(Some("me")));
        assert_eq!(asked("HELLO 3 SETNAME me AUTH default x"), hello(Some("me")));
        for request in ["HELLO 3 AUTH default", "HELLO 3 SETNAME", "HELLO 3 NAME me"] {
            assert_eq!(refused(request), "ERR syntax error", "{request}");
        }
    }

    #[test]
    fn any_password_is_good_for_the_default_user_and_none_for_others() {
        assert_eq!(asked("AUTH default x"), Ok(Parsed::Connection(ConnectionCommand::Auth)));
        let wrong = "WRONGPASS invalid username-password pair or user is disabled.";
        for request in ["AUTH other x", "AUTH DEFAULT x", "HELLO 3 AUTH other x SETNAME me"] {
            assert_eq!(refused(request), wrong, "{request}");
        }
    }

    #[test]
    fn every_command_of_the_table_is_parsed() {
        let words = ["1", "GET", "0", "ID"];
        for name in table::names() {
            for count in 0..3 {
                for word in words {
                    let request = std::iter::repeat_n(Bytes::from(word), count);
                    let mut request: Vec<Bytes> =
                        std::iter::once(name.into()).chain(request).collect();
                    if let Err(Refused::UnknownCommand { name, .. }) = parse(&mut request) {
                        panic!("{name} is in the table, but has no parser");
                    }
                }
            }
        }
    }
}
