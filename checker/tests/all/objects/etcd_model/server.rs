//! A simulated etcd that keeps every revision whole, and speaks the JSON of robustness reports.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::objects::simulation::{Edn, Op, System, World};

pub(super) const DEFECTS: &[&str] = &[
    "ignores guards",
    "fails guards",
    "lists a stale revision",
    "ignores the requested revision",
    "ignores limits",
    "counts only what it returns",
    "reports a stale header",
    "skips revisions",
    "resets versions",
    "keeps leased keys",
    "tears transactions",
];

const KEYS: [&str; 3] = ["a", "b", "c"];

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Record {
    value: String,
    revision: usize,
    version: usize,
    lease: usize,
}

type Keys = BTreeMap<String, Record>;

/// Has the keys at each revision from 2.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Etcd(Vec<Keys>);

#[derive(Clone)]
pub(super) struct Call {
    pub(super) input: Value,
    pub(super) output: Value,
    /// For the final read, the server at that time.
    pub(super) server: Etcd,
}

fn number(value: &Value) -> usize {
    value.as_u64().unwrap_or(0) as usize
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("")
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Etcd {
    pub(super) fn revision(&self) -> usize {
        self.0.len() + 1
    }

    fn at(&self, revision: usize) -> Keys {
        revision.checked_sub(2).map_or_else(Keys::new, |index| self.0[index].clone())
    }

    pub(super) fn execute(&mut self, input: &Value, defect: &str) -> Value {
        let latest = self.revision();
        let mut keys = self.at(latest);
        let mut output = match text(&input["Type"]) {
            "range" => {
                let revision = match number(&input["Range"]["Revision"]) {
                    0 => latest - usize::from(defect == "lists a stale revision"),
                    _ if defect == "ignores the requested revision" => latest,
                    future if future > latest => return json!({"Error": "future revision"}),
                    requested => requested,
                };
                json!({"Range": read(&self.at(revision), &input["Range"], defect)})
            }
            "txn" => transact(&mut keys, &input["Txn"], latest + 1, defect),
            _ => {
                let lease = number(&input["LeaseRevoke"]["LeaseID"]);
                keys.retain(|_, record| record.lease != lease || defect == "keeps leased keys");
                json!({})
            }
        };
        if keys != self.at(latest) || defect == "skips revisions" {
            self.0.push(keys);
        }
        let lag = usize::from(defect == "reports a stale header" && latest > 1);
        output["Revision"] = json!(self.revision() - lag);
        output
    }

    /// Returns a watch that has received all events under `prefix`.
    pub(super) fn watch(&self, prefix: &str) -> Value {
        let mut events = Vec::new();
        for revision in 2..=self.revision() {
            let before = self.at(revision - 1);
            let after = self.at(revision);
            for key in KEYS.into_iter().filter(|key| key.starts_with(prefix)) {
                let record = after.get(key);
                let kind = if record.is_some() { "put-operation" } else { "delete-operation" };
                let value = json!({"Value": record.map_or("", |record| &record.value)});
                if before.get(key) != record {
                    events.push(
                        json!({"Type": kind, "Key": key, "Value": value, "Revision": revision}),
                    );
                }
            }
        }
        let request = json!({"Key": prefix, "WithPrefix": true, "Revision": 1});
        json!({"Request": request, "Responses": [{"Events": events}]})
    }
}

fn read(keys: &Keys, range: &Value, defect: &str) -> Value {
    let start = text(&range["Start"]);
    let mut pairs = Vec::new();
    for (key, record) in keys {
        if key == start || (start..text(&range["End"])).contains(&key.as_str()) {
            let value =
                json!({"Value": if range["KeysOnly"] == true { "" } else { &record.value }});
            pairs.push(json!({"Key": key, "Value": value, "ModRevision": record.revision, "Version": record.version}));
        }
    }
    let total = pairs.len();
    if number(&range["Limit"]) > 0 && defect != "ignores limits" {
        pairs.truncate(number(&range["Limit"]));
    }
    let count = if defect == "counts only what it returns" { pairs.len() } else { total };
    json!({"KVs": pairs, "Count": count})
}

fn transact(keys: &mut Keys, txn: &Value, revision: usize, defect: &str) -> Value {
    let holds = items(&txn["Conditions"]).iter().all(|guard| {
        let record = keys.get(text(&guard["Key"])).cloned().unwrap_or_default();
        match (defect, number(&guard["ExpectedVersion"])) {
            ("ignores guards", _) => true,
            ("fails guards", _) => false,
            (_, 0) => record.revision == number(&guard["ExpectedRevision"]),
            (_, version) => record.version == version,
        }
    });
    let mut results = Vec::new();
    for step in items(&txn[if holds { "OperationsOnSuccess" } else { "OperationsOnFailure" }]) {
        results.push(match text(&step["Type"]) {
            "range-operation" => read(keys, &step["Range"], defect),
            "delete-operation" => {
                json!({"Deleted": usize::from(keys.remove(text(&step["Delete"]["Key"])).is_some())})
            }
            _ if defect == "tears transactions" && !results.is_empty() => json!({}),
            _ => {
                let put = &step["Put"];
                let record = keys.entry(text(&put["Key"]).to_owned()).or_default();
                let version = if defect == "resets versions" { 1 } else { record.version + 1 };
                let value = text(&put["Value"]["Value"]).to_owned();
                *record = Record { value, revision, version, lease: number(&put["LeaseID"]) };
                json!({})
            }
        });
    }
    json!({"Txn": {"Failure": !holds, "Results": results}})
}

fn random_range(world: &mut World) -> Value {
    let end = world.pick(&["", "c", "z", "z"]);
    json!({"Start": world.pick(&KEYS[..2]), "End": end, "Limit": world.index(3), "KeysOnly": world.chance(0.1)})
}

fn random_steps(world: &mut World) -> Vec<Value> {
    let keys = KEYS.iter().cycle().skip(world.index(3)).take(1 + world.index(2));
    let step = |key| match world.index(5) {
        0 => json!({"Type": "range-operation", "Range": random_range(world)}),
        1 => json!({"Type": "delete-operation", "Delete": {"Key": key}}),
        _ => {
            let value = if world.sometimes("repeats values") { 0 } else { world.new_value() };
            let put = json!({"Key": key, "Value": {"Value": value.to_string()}, "LeaseID": world.index(2)});
            json!({"Type": "put-operation", "Put": put})
        }
    };
    keys.map(step).collect()
}

impl System for Etcd {
    type Call = Call;

    fn request(&mut self, world: &mut World, _process: usize) -> Call {
        let guard = |world: &mut World| {
            let key = world.pick(&KEYS);
            let record = self.at(self.revision() - world.index(2)).remove(key).unwrap_or_default();
            if world.chance(0.3) {
                json!({"Key": key, "ExpectedVersion": record.version})
            } else {
                json!({"Key": key, "ExpectedRevision": record.revision})
            }
        };
        let input = match world.index(10) {
            0 => json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 1}}),
            kind @ 1..=4 => {
                let mut range = random_range(world);
                range["Revision"] =
                    json!(if kind == 1 { world.index(self.revision() + 1) } else { 0 });
                json!({"Type": "range", "Range": range})
            }
            _ => json!({"Type": "txn", "Txn": {
                "Conditions": (0..world.index(3)).map(|_| guard(world)).collect::<Vec<_>>(),
                "OperationsOnSuccess": random_steps(world),
                "OperationsOnFailure": random_steps(world),
            }}),
        };
        Call { input, output: Value::Null, server: Etcd::default() }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        let defect = world.defect.filter(|defect| world.sometimes(defect));
        op.call.output = self.execute(&op.call.input, defect.unwrap_or(""));
        if op.is_final {
            op.call.server = self.clone();
        }
        true
    }

    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        let input = json!({"Type": "range", "Range": {"Start": "a", "End": "z"}});
        so_far.is_empty().then(|| Call { input, output: Value::Null, server: Etcd::default() })
    }

    fn garble(call: &mut Call, world: &mut World) {
        let paths =
            ["/Revision", "/Range/Count", "/Range/KVs/0/ModRevision", "/Txn/Results/0/Deleted"];
        if let Some(field) = call.output.pointer_mut(world.pick(&paths)) {
            *field = json!((number(field) + world.pick(&[0, 2])).max(2) - 1);
        } else if let Some(Value::Array(pairs)) = call.output.pointer_mut("/Range/KVs") {
            pairs.pop();
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        let errors = [json!({"ClientError": "rejected"}), json!({"Error": "timeout"})];
        let output = [&op.call.output, &errors[0], &errors[1]][op.outcome as usize];
        Edn::new("", &op.call.input, output)
    }
}
