//! What the clients of a simulated run sent before its final reads.

use checker::{Function, Value};
use workloads::Invocation;

use super::server::{Data, Update};

fn key(data: Data, load: usize, number: usize) -> String {
    if data == Data::Lists { format!("k{load}:all") } else { format!("k{load}:{number}") }
}

fn step(action: &str, key: usize, value: Value) -> Value {
    let key = Value::Int(key.try_into().unwrap());
    Value::List(vec![Value::List(vec![Value::Text(action.to_owned()), key, value])])
}

/// Returns a read that precedes all updates, and its result.
pub(super) fn first_read(data: Data, load: usize) -> (Invocation, Value) {
    let (f, value, result) = match data {
        Data::Register | Data::CasRegister => (Function::Read, Value::Nil, Value::Nil),
        Data::Siblings | Data::Set => (Function::Read, Value::Nil, Value::Set(Vec::new())),
        Data::Lists => (Function::Txn, step("r", 0, Value::Nil), step("r", 0, Value::Nil)),
        Data::Counter => (Function::Read, Value::Nil, Value::Int(0)),
        Data::Queue => (Function::Dequeue, Value::Nil, Value::Nil),
        Data::Log => (Function::named("poll"), Value::Int(0), Value::List(Vec::new())),
    };
    (Invocation { f, key: key(data, load, 0), value }, result)
}

/// Returns the invocation of `update` and its reply.
pub(super) fn request_of(
    data: Data,
    load: usize,
    update: &Update,
    replaced: Option<&Update>,
) -> (Invocation, Value) {
    let number = Value::Int(update.value);
    let (f, value) = match data {
        _ if update.is_delete => (Function::Delete, Value::Nil),
        Data::Register | Data::CasRegister | Data::Siblings => (Function::Write, number),
        Data::Set | Data::Counter => (Function::Add, number),
        Data::Lists => (Function::Txn, step("append", update.key, number)),
        Data::Queue => (Function::Enqueue, number),
        Data::Log => (Function::named("send"), number),
    };
    let reply = match data {
        Data::Siblings => {
            Value::Set(replaced.filter(|it| !it.is_delete).map(|it| it.value).into_iter().collect())
        }
        // A record's offset is its value.
        _ => value.clone(),
    };
    (Invocation { f, key: key(data, load, update.key), value }, reply)
}
