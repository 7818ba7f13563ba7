//! The data types of the benchmark: their requests, their sequential behaviour and their checks.
//!
//! The size of a history is linear in its operations: reads of a growing set are rare, strings are
//! overwritten, and lists are retired.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use crate::shape::Shape;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Model {
    Register,
    RegisterWithDeletes,
    CasRegister,
    Siblings,
    KeyValue,
    Set,
    SetWithRemovals,
    Counter,
    UpDownCounter,
    Queue,
    UniqueIds,
    Mutex,
    Lease,
    Log,
    Watch,
    Bank,
    ListTransactions,
    RegisterTransactions,
}

const LEVELS: &str = "inferred read-committed read-atomic strong-session-causal snapshot-isolation \
                      serializable";

/// Each model with its name, and its checks: `inferred`, a property, or `model:NAME`.
pub(crate) const MODELS: [(Model, &str, &str); 18] = [
    (
        Model::Register,
        "register",
        "inferred linearizability sequential causal sessions stale-reads staleness \
         lost-writes,convergence service",
    ),
    (
        Model::RegisterWithDeletes,
        "register-with-deletes",
        "linearizability causal sessions lost-writes,resurrection",
    ),
    (Model::CasRegister, "cas-register", "inferred"),
    (Model::Siblings, "siblings", "lost-writes,false-siblings,resurrection"),
    (Model::KeyValue, "key-value", "inferred"),
    (Model::Set, "set", "inferred set eventual linearizability"),
    (Model::SetWithRemovals, "set-with-removals", "inferred"),
    (Model::Counter, "counter", "inferred counter eventual"),
    (Model::UpDownCounter, "up-down-counter", "inferred counter"),
    (
        Model::Queue,
        "queue",
        "inferred model:fifo-queue model:unordered-queue at-least-once at-most-once,fifo",
    ),
    (Model::UniqueIds, "unique-ids", "inferred"),
    (Model::Mutex, "mutex", "model:mutex"),
    (Model::Lease, "lease", "leases,fencing"),
    (Model::Log, "log", "inferred"),
    (Model::Watch, "watch", "inferred"),
    (Model::Bank, "bank", "inferred"),
    (Model::ListTransactions, "list-transactions", LEVELS),
    (Model::RegisterTransactions, "register-transactions", LEVELS),
];

const ACCOUNTS: i64 = 8;

/// The number of consecutive requests that use the same lists.
const LIST_LIFETIME: i64 = 40;

/// The number of records that a poll or a watch returns at most, unless it starts at the beginning.
const PAGE: usize = 20;

/// The state of one key, or of a whole database of transactions.
#[derive(Clone, Default)]
pub(crate) struct State {
    value: Value,
    number: i64,
    items: Vec<Value>,
    entries: BTreeMap<i64, Value>,
}

impl Model {
    /// Whether clients choose the values, and the model's checks allow them to repeat.
    pub(crate) fn may_repeat_values(self) -> bool {
        use Model::{Bank, Lease, Log, Mutex, Siblings, UniqueIds, Watch};
        !matches!(self, Siblings | UniqueIds | Mutex | Lease | Log | Watch | Bank)
    }

    /// Whether the keys are inside the requests, so that all requests go to one [`State`].
    pub(crate) fn is_transactional(self) -> bool {
        matches!(self, Model::Bank | Model::ListTransactions | Model::RegisterTransactions)
    }

    /// Returns the function that reads each key after the load, if the model has one.
    pub(crate) fn final_read(self, check: &str) -> Option<&'static str> {
        match self {
            _ if check.contains("lost-writes") => Some("read-replica"),
            _ if check == "eventual" => Some("read (final)"),
            _ if check == "at-least-once" => Some("drain"),
            Model::Set => Some("read"),
            Model::Log => Some("poll"),
            _ => None,
        }
    }

    /// Returns the function and the argument of the request `id`, for a key that is in `state`.
    pub(crate) fn request(
        self,
        id: i64,
        shape: Shape,
        state: &State,
        rng: &mut ChaCha8Rng,
    ) -> (&'static str, Value) {
        let (value, is_update) = (shape.value(id, rng), rng.random::<bool>());
        let recent = state.items.len().saturating_sub(PAGE / 2);
        let amount = if shape.has_unique_values() { 1 } else { value % 5 + 1 };
        match self {
            Model::ListTransactions | Model::RegisterTransactions => {
                ("txn", self.transaction(id, shape, rng))
            }
            Model::Set if rng.random_range(0..id + 100) >= 20 => ("add", json!(value)),
            Model::UniqueIds => ("generate", Value::Null),
            Model::Mutex => (if is_update { "acquire" } else { "release" }, Value::Null),
            Model::Lease if is_update || state.value.is_null() => {
                ("acquire", json!({ "owner": id, "lease_ms": 1_000_000 }))
            }
            Model::Lease => ("release", json!({ "owner": state.value })),
            Model::Queue if !is_update => ("dequeue", Value::Null),
            Model::Log if !is_update => ("poll", json!(recent)),
            Model::Watch if !is_update => ("watch", json!({ "revision": recent + 1 })),
            Model::Set => ("read", Value::Null),
            _ if !is_update => ("read", Value::Null),
            Model::RegisterWithDeletes if rng.random_ratio(1, 5) => ("delete", Value::Null),
            Model::CasRegister if rng.random() => ("cas", json!([state.value, value])),
            Model::KeyValue => {
                let f = if rng.random_ratio(1, 10) { "write" } else { "append" };
                (f, json!(format!("({value})")))
            }
            Model::SetWithRemovals if rng.random_range(0..20) < state.entries.len() => {
                let oldest = state.entries.keys().nth(rng.random_range(0..state.entries.len()));
                ("remove", json!(oldest))
            }
            Model::SetWithRemovals => ("add", json!(value)),
            Model::Counter => ("add", json!(amount)),
            Model::UpDownCounter => ("add", json!(if rng.random() { amount } else { -amount })),
            Model::Queue => ("enqueue", json!(value)),
            Model::Log => ("send", json!(value)),
            Model::Bank => {
                let from = rng.random_range(0..ACCOUNTS);
                let to = (from + rng.random_range(1..ACCOUNTS)) % ACCOUNTS;
                ("transfer", json!({ "from": from, "to": to, "amount": id % 5 + 1 }))
            }
            _ => ("write", json!(value)),
        }
    }

    fn transaction(self, id: i64, shape: Shape, rng: &mut ChaCha8Rng) -> Value {
        let keys = shape.keys() as u64;
        let (update, first_key) = match self {
            Model::ListTransactions => ("append", id as u64 / (LIST_LIFETIME as u64 * keys) * keys),
            _ => ("w", 0),
        };
        let steps = (0..rng.random_range(1..=4)).map(|step| {
            let key = first_key + rng.random_range(0..keys);
            if rng.random() {
                json!([update, key, shape.value(4 * id + step, rng)])
            } else {
                json!(["r", key, null])
            }
        });
        steps.collect()
    }

    /// Executes a request on `state`, and returns the reply.
    pub(crate) fn execute(
        self,
        state: &mut State,
        client: usize,
        f: &str,
        argument: &Value,
    ) -> Value {
        let number = |value: &Value| value.as_i64().unwrap();
        let page = |state: &State, from: usize, first_number: usize| {
            let limit = if from == 0 { usize::MAX } else { PAGE };
            let records = state.items.iter().enumerate().skip(from).take(limit);
            records.map(|(index, value)| json!([index + first_number, value])).collect()
        };
        match (self, f) {
            (Model::Set | Model::SetWithRemovals, "add") => {
                state.entries.insert(number(argument), Value::Null);
            }
            (_, "remove") => drop(state.entries.remove(&number(argument))),
            (Model::Set | Model::SetWithRemovals, _) => {
                return state.entries.keys().copied().collect();
            }
            (_, "add") => state.number += number(argument),
            (Model::Counter | Model::UpDownCounter, _) => return json!(state.number),
            (Model::Siblings, "write") => {
                // A write cannot have read the values of later requests, which are greater.
                let replaced =
                    state.items.extract_if(.., |it| number(it) < number(argument)).collect();
                state.items.push(argument.clone());
                return replaced;
            }
            (Model::Siblings, _) => return json!(state.items),
            (Model::Log, "send") | (Model::Watch, "write") => {
                state.items.push(argument.clone());
                return json!(state.items.len() - usize::from(self == Model::Log));
            }
            (_, "poll") => return page(state, number(argument) as usize, 0),
            (_, "watch") => return page(state, number(&argument["revision"]) as usize - 1, 1),
            (_, "write" | "delete") => state.value = argument.clone(),
            (_, "cas") if state.value == argument[0] => state.value = argument[1].clone(),
            (_, "append") => {
                let old = state.value.as_str().unwrap_or_default();
                state.value = json!(format!("{old}{}", argument.as_str().unwrap()));
            }
            (_, "enqueue") => state.items.push(argument.clone()),
            (_, "dequeue") if state.items.is_empty() => return Value::Null,
            (_, "dequeue") => return state.items.remove(0),
            (_, "drain") => return std::mem::take(&mut state.items).into(),
            (_, "generate") => {
                state.number += 1;
                return json!(state.number);
            }
            (Model::Lease, "acquire") if state.value.is_null() => {
                (state.value, state.number) = (argument["owner"].clone(), state.number + 1);
                return json!(state.number);
            }
            (Model::Lease, "release") if state.value == argument["owner"] => {
                state.value = Value::Null;
                return json!(true);
            }
            (Model::Mutex, "acquire") if state.value.is_null() => state.value = json!(client),
            (Model::Mutex, "release") if state.value == client => state.value = Value::Null,
            (_, "cas" | "acquire" | "release") => return json!(false),
            (_, "transfer") => {
                for (account, sign) in [("from", -1), ("to", 1)] {
                    let account = number(&argument[account]);
                    let balance = state.balance(account) + sign * number(&argument["amount"]);
                    state.entries.insert(account, json!(balance));
                }
            }
            (Model::Bank, _) => return (0..ACCOUNTS).map(|it| state.balance(it)).collect(),
            (_, "txn") => {
                return argument
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|it| state.execute_step(it))
                    .collect();
            }
            _ => return state.value.clone(),
        }
        argument.clone()
    }
}

impl State {
    fn balance(&self, account: i64) -> i64 {
        self.entries.get(&account).map_or(1_000_000, |balance| balance.as_i64().unwrap())
    }

    fn execute_step(&mut self, step: &Value) -> Value {
        let stored = self.entries.entry(step[1].as_i64().unwrap()).or_default();
        match (step[0].as_str().unwrap(), stored) {
            ("r", stored) => return json!(["r", step[1], stored]),
            ("w", stored) => *stored = step[2].clone(),
            (_, Value::Array(list)) => list.push(step[2].clone()),
            (_, stored) => *stored = json!([step[2]]),
        }
        step.clone()
    }

    /// Returns to the `earlier` state, as a replica that lost its latest updates does. A bank
    /// loses them only in its first account.
    pub(crate) fn roll_back(&mut self, model: Model, earlier: &State) {
        if model == Model::Bank {
            self.entries.insert(0, json!(earlier.balance(0)));
        } else {
            self.clone_from(earlier);
        }
    }
}
