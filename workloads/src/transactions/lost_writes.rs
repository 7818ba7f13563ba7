//! Checks that the final reads of a run show every committed write.
//!
//! Isolation levels without real time allow a read of any old snapshot, so they hold even for a
//! database that has lost everything. The final reads begin after quiescence, when a list must have
//! every committed element and a written register a value. Which value is left to the level, because
//! the order of versions need not follow real time.
//!
//! A final read may miss a write until that is due, and no later read makes up for a miss after that.
//! `long-fork` and `write-skew` get final reads only with this checker.

use std::collections::BTreeMap;

use checker::{
    Anomaly, AnomalyKind, AwaitedData, Checker, Finding, History, Needs, OperationRef, Reason,
    ReplicaReads, Rounds, Value,
};

use super::micro_op::{self, Action, MicroOp};

/// A step of a committed transaction.
type Step<'h> = (OperationRef<'h>, MicroOp);

pub(super) struct LostWrites {
    pub(super) keyspace: String,
}

#[derive(Default)]
struct Key<'h> {
    writes: Vec<Step<'h>>,
    /// The last final read of each node, or the first that missed a write when it was due.
    reads: BTreeMap<Option<&'h str>, FinalRead<'h>>,
}

struct FinalRead<'h> {
    reader: OperationRef<'h>,
    value: Value,
    /// `None` in a history without rounds, in which the last read decides.
    is_due: Option<bool>,
}

impl Checker for LostWrites {
    fn name(&self) -> &'static str {
        checker::Property::LostWrites.name()
    }

    fn needs(&self) -> Needs {
        Needs {
            awaited_data: Some(AwaitedData::Writes),
            replicas: ReplicaReads::All,
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        let keys = self.written_keys(history);
        let anomalies: Vec<Anomaly> = keys.iter().filter_map(Key::first_loss).collect();
        let (all, unread) = (keys.len(), keys.iter().filter(|key| key.reads.is_empty()).count());
        let pending = keys.iter().filter(|key| key.is_pending()).count();
        let result = match (anomalies.len(), unread) {
            _ if all == 0 => Reason::NothingSucceeded.unknown("no write was committed"),
            (0, _) if pending > 0 => Reason::FinalReadsCutShort.unknown(format!(
                "the final reads of {pending} keys ended before a missing write was due"
            )),
            (0, 0) => Ok(format!(
                "{all} written keys: no final read lacks a committed append or is empty"
            )),
            (0, _) => Reason::UnansweredFinalReads
                .unknown(format!("{unread} of {all} written keys had no successful final read")),
            (lost, _) => Ok(format!("{lost} of {all} written keys lack a committed write")),
        };
        Finding::of(self.name(), result)
            .in_keyspace(&self.keyspace.as_str().into())
            .with_anomalies(anomalies)
    }
}

impl LostWrites {
    fn written_keys<'h>(&self, history: &'h History) -> Vec<Key<'h>> {
        let (prefix, start) = (format!("{}:", self.keyspace), history.start_of_final_reads());
        let rounds = Rounds::of(history);
        let mut keys = BTreeMap::<_, Key<'_>>::new();
        for operation in history.operation_refs() {
            let Some(database) = operation.key().filter(|it| it.starts_with(&prefix)) else {
                continue;
            };
            for step in operation.reply().as_ref().and_then(micro_op::decode).unwrap_or_default() {
                let key = keys.entry((database, step.key)).or_default();
                if !step.is_read() {
                    key.writes.push((operation, step));
                } else if step.action == Action::Read
                    && start.is_some_and(|start| operation.began() >= start)
                {
                    // A probe that follows the rounds decides nothing.
                    let is_due = rounds
                        .of_operation(&operation.to_operation())
                        .map(checker::RecordedRound::is_past_deadline);
                    if is_due.is_some() || rounds.all().is_empty() {
                        key.add(FinalRead { reader: operation, value: step.value, is_due });
                    }
                }
            }
        }
        keys.into_values().filter(|key| !key.writes.is_empty()).collect()
    }
}

impl<'h> Key<'h> {
    fn add(&mut self, read: FinalRead<'h>) {
        let node = read.reader.node();
        let earlier = self.reads.get(&node).filter(|it| it.is_due == Some(true));
        if earlier.is_none_or(|it| self.missed_by(it).is_none()) {
            self.reads.insert(node, read);
        }
    }

    fn missed_by(&self, read: &FinalRead<'_>) -> Option<&Step<'h>> {
        self.writes.iter().find(|(_, write)| is_missing(write, &read.value))
    }

    fn is_pending(&self) -> bool {
        self.reads.values().any(|it| it.is_due == Some(false) && self.missed_by(it).is_some())
    }

    fn first_loss(&self) -> Option<Anomaly> {
        self.reads.values().filter(|it| it.is_due != Some(false)).find_map(|read| {
            let reader = read.reader.to_operation();
            let (writer, write) = self.missed_by(read)?;
            Some(Anomaly::new(AnomalyKind::LostAcknowledgedWrite, reader.key.clone(), vec![writer.to_operation(), reader], format!(
                    "The first transaction wrote {} to key {} and committed. The second is a final read, after \
                     all faults had ended and replicas had time to catch up, and does not show it.",
                    write.value, write.key
                )))
        })
    }
}

fn is_missing(write: &MicroOp, found: &Value) -> bool {
    match (write.action, found) {
        (Action::Append, Value::Set(elements)) => !elements.contains(&write.number()),
        (Action::Append, Value::List(elements)) => !elements.contains(&write.value),
        _ => *found == Value::Nil,
    }
}
