//! The names of all commands, with the number of arguments they take.
//!
//! Source: the `COMMAND` tables of Redis 7, whose arity includes the name itself.

use std::ops::RangeInclusive;

/// The maximum for commands that take any number of arguments.
const MANY: usize = usize::MAX;

/// A command: the name in lower case, and the number of arguments after it.
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) arguments: RangeInclusive<usize>,
}

const fn row(name: &'static str, least: usize, most: usize) -> Row {
    Row { name, arguments: least..=most }
}

/// In alphabetical order. `EXEC` accepts any arguments, because an invalid `EXEC` ends a
/// transaction too.
static ROWS: &[Row] = &[
    row("auth", 1, 2),
    row("client", 1, MANY),
    row("command", 0, MANY),
    row("config", 1, MANY),
    row("dbsize", 0, 0),
    row("decr", 1, 1),
    row("decrby", 2, 2),
    row("del", 1, MANY),
    row("delex", 1, MANY),
    row("delifeq", 2, 2),
    row("discard", 0, 0),
    row("echo", 1, 1),
    row("exec", 0, MANY),
    row("exists", 1, MANY),
    row("expire", 2, MANY),
    row("expireat", 2, MANY),
    row("expiretime", 1, 1),
    row("get", 1, 1),
    row("getdel", 1, 1),
    row("getex", 1, MANY),
    row("getset", 2, 2),
    row("hello", 0, MANY),
    row("incr", 1, 1),
    row("incrby", 2, 2),
    row("info", 0, MANY),
    row("kv.backup", 1, MANY),
    row("kv.change", 1, 3),
    row("kv.del", 1, MANY),
    row("kv.get", 1, MANY),
    row("kv.inspect", 1, 1),
    row("kv.keyspaces", 0, 0),
    row("kv.map", 0, 0),
    row("kv.members", 0, 0),
    row("kv.put", 2, MANY),
    row("kv.repair", 0, 1),
    row("kv.replica", 1, 1),
    row("kv.restore", 2, MANY),
    row("kv.restoreat", 3, 3),
    row("kv.roots", 0, 0),
    row("mget", 1, MANY),
    row("mset", 2, MANY),
    row("multi", 0, 0),
    row("persist", 1, 1),
    row("pexpire", 2, MANY),
    row("pexpireat", 2, MANY),
    row("pexpiretime", 1, 1),
    row("ping", 0, 1),
    row("psetex", 3, 3),
    row("pttl", 1, 1),
    row("quit", 0, MANY),
    row("reset", 0, 0),
    row("scan", 1, MANY),
    row("select", 1, 1),
    row("set", 2, MANY),
    row("setex", 3, 3),
    row("setnx", 2, 2),
    row("strlen", 1, 1),
    row("time", 0, 0),
    row("ttl", 1, 1),
    row("type", 1, 1),
    row("unlink", 1, MANY),
    row("unwatch", 0, 0),
    row("watch", 1, MANY),
];

/// Finds a command by its name, in upper or lower case.
pub(super) fn find(name: &[u8]) -> Option<&'static Row> {
    let first = name.first()?.to_ascii_lowercase();
    let candidates = &ROWS[ROWS.partition_point(|row| row.name.as_bytes()[0] < first)..];
    candidates.iter().find(|row| row.name.as_bytes().eq_ignore_ascii_case(name))
}

/// The names of all commands, in alphabetical order.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    ROWS.iter().map(|row| row.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_ascend_in_lower_case() {
        assert!(names().is_sorted());
        assert!(names().all(|name| name == name.to_ascii_lowercase()));
    }
}
