//! The steps of a transaction, and their form in a history.
//!
//! ```text
//! invoke  [["append", 1, 7], ["r", 2, null],   ["w", 3, 5]]
//! ok      [["append", 1, 7], ["r", 2, [4, 6]], ["w", 3, 5, 17]]
//! ```
//!
//! A fourth member is the version that the server gave to the value of a register.
//! `["select", 5, [3]]` is a predicate read: it has a value in place of a key, and returns the registers with it.

use checker::{Function, Value};

use crate::generator::Invocation;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    Write,
    Append,
    Select,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct MicroOp {
    pub(crate) action: Action,
    pub(crate) key: i64,
    /// The number that is written, or the result of a read.
    pub(crate) value: Value,
    /// The version of the value, if the server has reported one. Higher is later.
    pub(crate) version: Option<i64>,
}

impl Action {
    const ALL: [Action; 4] = [Action::Read, Action::Write, Action::Append, Action::Select];

    fn name(self) -> &'static str {
        match self {
            Action::Read => "r",
            Action::Write => "w",
            Action::Append => "append",
            Action::Select => "select",
        }
    }
}

impl MicroOp {
    pub(crate) fn read(key: i64) -> MicroOp {
        MicroOp { action: Action::Read, key, value: Value::Nil, version: None }
    }

    pub(crate) fn write(key: i64, number: i64) -> MicroOp {
        MicroOp { action: Action::Write, key, value: Value::Int(number), version: None }
    }

    pub(crate) fn is_read(&self) -> bool {
        matches!(self.action, Action::Read | Action::Select)
    }

    /// Returns the number that is written. *Panics* for a read without one.
    pub(crate) fn number(&self) -> i64 {
        self.value.number().expect("writes and appends are built and decoded with a number")
    }

    fn encode(self) -> Value {
        let members =
            [Value::Text(self.action.name().to_owned()), Value::Int(self.key), self.value];
        Value::List(members.into_iter().chain(self.version.map(Value::Int)).collect())
    }

    fn decode(value: &Value) -> Option<MicroOp> {
        let Value::List(members) = value else { return None };
        let [Value::Text(name), Value::Int(key), value, rest @ ..] = &members[..] else {
            return None;
        };
        let action = Action::ALL.into_iter().find(|action| action.name() == name)?;
        let version = match rest {
            [] => None,
            [Value::Int(version)] => Some(*version),
            _ => return None,
        };
        let fits = matches!(action, Action::Read | Action::Select) || value.number().is_some();
        fits.then(|| MicroOp { action, key: *key, value: value.clone(), version })
    }
}

pub(crate) fn transaction(database: &str, ops: impl IntoIterator<Item = MicroOp>) -> Invocation {
    Invocation { f: Function::Txn, key: database.to_owned(), value: encode(ops) }
}

pub(crate) fn encode(ops: impl IntoIterator<Item = MicroOp>) -> Value {
    Value::List(ops.into_iter().map(MicroOp::encode).collect())
}

pub(crate) fn decode(value: &Value) -> Option<Vec<MicroOp>> {
    let Value::List(ops) = value else { return None };
    ops.iter().map(MicroOp::decode).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(json: &str) -> Option<Vec<MicroOp>> {
        decode(&serde_json::from_str(json).unwrap())
    }

    #[test]
    fn a_transaction_is_written_as_it_was_read() {
        let json = r#"[["append",1,7],["r",2,[6,4]],["r",4,null],["w",3,5,17]]"#;
        assert_eq!(serde_json::to_string(&encode(parse(json).unwrap())).unwrap(), json);
    }

    #[test]
    fn a_malformed_step_is_no_transaction() {
        for json in
            ["7", r#"[["w",1,null]]"#, r#"[["cas",1,2]]"#, r#"[["r","x",1]]"#, r#"[["w",1,2,3,4]]"#]
        {
            assert_eq!(parse(json), None, "{json}");
        }
    }
}
