//! Checks that the commands of a pipeline took effect in their order.
//!
//! No other operation writes the keys of a pipeline, so a map is all that it takes to know each reply. A final
//! `read-replica` must return what a pipeline without errors has left. An `observe` must see the states of
//! such a pipeline in their order.

mod observations;

use std::collections::{BTreeMap, BTreeSet};

use crate::AnomalyKind;
use crate::event::{Function, Value};
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::pipeline::{self, READ_KEY};
use crate::histories::prose::count;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::{Operation, Outcome};

/// Checks that pipelined commands took effect in their order, and lasted.
pub struct Pipelines {
    keyspace: Keyspace,
}

impl Pipelines {
    /// Stands between two commands, and between two replies.
    pub const SEPARATOR: &str = pipeline::SEPARATOR;

    /// Checks the pipelines of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Pipelines {
        Pipelines { keyspace: keyspace.into() }
    }

    /// Checks that the pipelines are recorded as the replay requires. The error names the first that is not.
    fn validate(&self, history: &History) -> Result<(), String> {
        let mut keys = BTreeSet::new();
        for operation in history.operations() {
            let key = operation.key.as_deref().unwrap_or_default();
            if operation.f == pipeline::function() && self.keyspace.covers(key) {
                if key.is_empty() {
                    return Err("a pipeline has no key".to_owned());
                }
                if !keys.insert(key) {
                    return Err(format!("two pipelines have the key {key}; each needs its own"));
                }
                validate_commands(key, operation)?;
            }
            if operation.f == pipeline::observe() && self.keyspace.covers(key) {
                observations::validate(key, operation)?;
            }
            let is_readable = match &operation.outcome {
                Outcome::Ok(Value::Nil) => operation.f == Function::ReadReplica,
                Outcome::Ok(reply) => matches!(reply, Value::Text(_)),
                _ => true,
            };
            if !is_readable && keys.contains(key) {
                return Err(format!("a reply for {key} is not a string"));
            }
        }
        Ok(())
    }

    fn finding(&self, result: Result<String, Undecided>) -> Finding {
        Finding::of(self.name(), result).in_keyspace(&self.keyspace)
    }
}

impl Checker for Pipelines {
    fn name(&self) -> &'static str {
        "pipelines"
    }

    fn check(&self, history: &History) -> Finding {
        if let Err(why) = self.validate(history) {
            let result =
                Reason::UnsupportedOperation.unknown(format!("nothing was checked: {why}"));
            return self.finding(result);
        }
        let (mut anomalies, mut complete) = (Vec::new(), BTreeMap::new());
        let mut observed = BTreeMap::<_, Vec<_>>::new();
        for operation in history.operations() {
            let key = operation.key.as_deref().filter(|key| self.keyspace.covers(key));
            let (key, reply) = match (key, &operation.outcome) {
                (Some(key), Outcome::Ok(Value::Text(reply))) => (key, reply.as_str()),
                (Some(key), Outcome::Ok(Value::Nil)) if operation.f == Function::ReadReplica => {
                    (key, "nil")
                }
                _ => continue,
            };
            if operation.f == Function::ReadReplica {
                let differing = complete.get(key).filter(|(_, left)| *left != reply);
                anomalies
                    .extend(differing.map(|&(pipeline, left)| lost(pipeline, left, operation)));
            } else if operation.f == pipeline::observe() {
                observed
                    .entry(key)
                    .or_default()
                    .extend((!reply.is_empty()).then_some((operation, reply)));
            } else {
                match replay(operation, reply) {
                    Ok(left) => complete.extend(left.map(|left| (key, (operation, left)))),
                    Err(anomaly) => anomalies.push(*anomaly),
                }
            }
        }
        let (attempted, mut checked) = (observed.len(), 0);
        for (key, observations) in observed {
            if let Some((pipeline, _)) = complete.get(key) {
                checked += observations.len();
                anomalies.extend(observations::check(pipeline, &observations));
            }
        }
        let result = match (anomalies.len(), complete.len()) {
            (0, 0) => Reason::NothingSucceeded.unknown("no pipeline was answered without an error"),
            (0, _) if attempted > 0 && checked == 0 => Reason::NothingSucceeded
                .unknown("no observed pipeline was answered without an error"),
            (0, all) if checked > 0 => {
                let (all, checked) = (count(all, "pipeline"), count(checked, "observation"));
                Ok(format!("{all} took effect in order, also in {checked} by other clients"))
            }
            (0, all) => Ok(format!("{} took effect in order", count(all, "pipeline"))),
            (wrong, _) => Ok(count(wrong, "wrong result")),
        };
        self.finding(result).with_anomalies(anomalies)
    }
}

/// Checks that a [`Map`] knows all commands of the pipeline of `key`.
fn validate_commands(key: &str, pipeline: &Operation) -> Result<(), String> {
    let mut commands = pipeline::commands(pipeline)
        .ok_or_else(|| format!("the commands for {key} are not a string"))?;
    match commands.find(|it| it.contains(';') || Map::default().apply(it).is_none()) {
        Some(unknown) => Err(format!("the command {unknown:?} for {key} is unknown")),
        None => Ok(()),
    }
}

/// Compares `replies` with those of a map. Returns the last value of [`READ_KEY`], if every command was answered.
fn replay<'o>(pipeline: &'o Operation, replies: &str) -> Result<Option<&'o str>, Box<Anomaly>> {
    let Some(commands) = pipeline::commands(pipeline) else { return Ok(None) };
    // Surplus replies become part of the last one, which is then wrong.
    let mut replies = replies.splitn(commands.clone().count(), Pipelines::SEPARATOR);
    let mut map = Map::default();
    for (command, number) in commands.zip(1..) {
        let (Some(reply), Some(expected)) = (replies.next(), map.apply(command)) else {
            return Ok(None);
        };
        if reply != expected {
            let because = format!(
                "Command {number}, `{command}`, returned {reply}. After the commands before it, it must return {expected}."
            );
            return Err(Box::new(anomaly(AnomalyKind::WrongPipelinedReply, &[pipeline], because)));
        }
    }
    Ok(Some(map.get(READ_KEY)))
}

fn lost(pipeline: &Operation, left: &str, read: &Operation) -> Anomaly {
    let node = read.node.as_deref().unwrap_or("a replica");
    let because = format!(
        "Every command was acknowledged, and they leave {left} in {READ_KEY}. In the end {node} holds something else."
    );
    anomaly(AnomalyKind::LostAcknowledgedWrite, &[pipeline, read], because)
}

fn anomaly(kind: AnomalyKind, witness: &[&Operation], because: String) -> Anomaly {
    let key = witness[0].key.clone();
    Anomaly::new(kind, key, witness.iter().copied().cloned().collect(), because)
}

/// What the keys of one pipeline hold.
#[derive(Clone, Default)]
struct Map<'o>(BTreeMap<&'o str, &'o str>);

impl<'o> Map<'o> {
    fn get(&self, key: &str) -> &'o str {
        self.0.get(key).copied().unwrap_or("nil")
    }

    /// Returns the reply to a command, or `None` for an unknown one.
    fn apply(&mut self, command: &'o str) -> Option<String> {
        let mut words = command.split(' ');
        Some(match words.next()? {
            "SET" | "MSET" => {
                while let Some(key) = words.next() {
                    self.0.insert(key, words.next()?);
                }
                "OK".to_owned()
            }
            "GET" | "MGET" => words.map(|key| self.get(key)).collect::<Vec<_>>().join(" "),
            "DEL" => words.filter_map(|key| self.0.remove(key)).count().to_string(),
            "EXISTS" => words.filter(|key| self.0.contains_key(key)).count().to_string(),
            _ => return None,
        })
    }
}
