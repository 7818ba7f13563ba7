//! Calls of a request, to this node's own replica or over a link to another node.
//!
//! A call is begun without waiting. If its result is not known at once, it is delivered to the
//! request's mailbox.

use std::time::Instant;

use bytes::Bytes;

use super::parse;
use super::request_driver::RequestDriver;
use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::peer::message::{
    Answer, Ask, OwnCopy, ReplicaRead, ReplicaUpdate, ReplicaWrite, Updated,
};
use crate::peer::{CallError, Urgency};
use crate::replication::replica::ReplicaError;
use crate::replication::request::{Call, Reply};
use crate::replication::version::{Context, Encoded};

impl RequestDriver {
    /// Reads the local copy.
    pub(super) fn own_copy(&self) -> Result<Reply, CallError> {
        let replica = &self.coordinator.replica;
        let answers =
            if Bug::OwnCopyUnchecked.is_planted() { Ok(()) } else { replica.answers(&self.home) };
        let own = answers.and_then(|()| replica.copy(&self.home, &self.key));
        match own {
            Ok(None) => Ok(Reply::Nothing { floor: replica.floor() }),
            Ok(copy) => Ok(Reply::Copy(copy)),
            Err(error) => Err(CallError::Refused(error.to_string())),
        }
    }

    /// Begins to join `record` with the local copy.
    pub(super) fn begin_store(&mut self, number: usize, record: Encoded) {
        let mailbox = self.mailbox().clone();
        let done = move |result: Result<(), ReplicaError>| {
            let heard = result.map(|()| Reply::Done);
            mailbox.deliver((number, heard.map_err(|error| CallError::Refused(error.to_string()))));
        };
        self.coordinator.replica.begin_join(&self.home, &self.key, record, done);
    }

    /// Begins to write to the local copy with a new dot.
    pub(super) fn begin_update(&mut self, number: usize, context: &Context, value: Option<Bytes>) {
        let mailbox = self.mailbox().clone();
        let done = move |result: Result<(Encoded, Context), ReplicaError>| {
            let heard = result.map(|(record, context)| Reply::Updated(record, context));
            mailbox.deliver((number, heard.map_err(|error| CallError::Refused(worded(&error)))));
        };
        self.coordinator.replica.begin_update(&self.home, &self.key, context, value, done);
    }

    /// Begins to keep `record` as a hint for `owner`. Runs in a task, because the hint store may
    /// refuse while it holds a lock that the request needs when it handles the refusal.
    pub(super) fn begin_hold(&mut self, number: usize, owner: NodeId, record: Encoded) {
        let (mailbox, key) = (self.mailbox().clone(), self.key.clone());
        let hints = self.coordinator.hints.clone();
        let allowed = self.home.settings.siblings_allowed();
        tokio::spawn(async move {
            let held = hints.hold(&owner, &key, &record.into_record(), allowed).await;
            let heard = held.map(|()| Reply::Done);
            mailbox.deliver((number, heard.map_err(|error| CallError::Refused(error.to_string()))));
        });
    }

    /// Calls another node. If this returns an error, nothing is delivered to the mailbox.
    pub(super) fn ask(
        &mut self,
        number: usize,
        to: &NodeId,
        call: Call,
        deadline: Instant,
    ) -> Result<(), CallError> {
        let (mailbox, key) = (self.mailbox().clone(), self.key.clone());
        let is_held = matches!(call, Call::ReadHeld { .. });
        let told = move |answer: Result<Answer, CallError>| {
            mailbox.deliver((number, answer.and_then(|answer| understood(answer, &key, is_held))));
        };
        let ask = self.worded(call);
        self.coordinator.peers.ask(to, ask, Urgency::Now, deadline, Box::new(told))
    }

    /// Converts a call to a message for another node.
    fn worded(&self, call: Call) -> Ask {
        let key = self.key.clone();
        match call {
            Call::Read { known } => Ask::Read(ReplicaRead { key, known, ..ReplicaRead::default() }),
            Call::ReadHeld { owner } => Ask::Read(ReplicaRead {
                key,
                held_for: Some(owner.to_string()),
                ..ReplicaRead::default()
            }),
            Call::Store(record) => {
                let record = record.bytes().clone();
                Ask::Write(ReplicaWrite { key, record, held_for: None, may_defer: false })
            }
            Call::Hold { owner, record } => {
                let held_for = Some(owner.to_string());
                Ask::Write(ReplicaWrite {
                    key,
                    record: record.bytes().clone(),
                    held_for,
                    may_defer: false,
                })
            }
            Call::Propose(_) => unreachable!("only proposals ask for votes"),
            Call::Forward { context, value, w } => Ask::Update(self.update(&context, value, w)),
            Call::Update { context, value } => {
                Ask::Update(self.update(&context, value, Level::One))
            }
        }
    }

    fn update(&self, context: &Context, value: Option<Bytes>, w: Level) -> ReplicaUpdate {
        let left = self.deadline.saturating_duration_since(Instant::now());
        ReplicaUpdate {
            key: self.key.clone(),
            context: context.to_text(&self.key).into(),
            value,
            w: w.of(self.home.primaries.len()).and_then(|w| w.try_into().ok()).unwrap_or(u32::MAX),
            level: if matches!(w, Level::Count(_)) { String::new() } else { w.to_string() },
            // Nine tenths, so that the primary's own error message arrives before this node's
            // deadline.
            left_ms: (left * 9 / 10).as_millis() as u64,
        }
    }
}

/// Converts the answer of another node. `is_held`: the answer is about a hint, not about the node's
/// own copy.
pub(super) fn understood(answer: Answer, key: &[u8], is_held: bool) -> Result<Reply, CallError> {
    match answer {
        Answer::Done(_) => Ok(Reply::Done),
        Answer::Record(OwnCopy { same: true, .. }) => Ok(Reply::Same),
        Answer::Record(OwnCopy { record: None, floor, .. }) if !is_held => {
            Ok(Reply::Nothing { floor })
        }
        Answer::Record(OwnCopy { record, .. }) => copy(record),
        Answer::Updated(Updated { context }) => {
            parse(&context, key).map(Reply::Forwarded).map_err(|_| CallError::Confused)
        }
        Answer::Refused(refused) => Err(CallError::Refused(refused.error)),
        _ => Err(CallError::Confused),
    }
}

fn copy(record: Option<Bytes>) -> Result<Reply, CallError> {
    let record = record.map(Encoded::read).transpose();
    let unreadable = |error| CallError::Refused(format!("a record cannot be read: {error}"));
    record.map(Reply::Copy).map_err(unreadable)
}

/// Describes to the client why no dot was assigned. The first word says whether the update may have
/// been executed.
fn worded(error: &ReplicaError) -> String {
    match error {
        ReplicaError::Crowded(_) => error.to_string(),
        error => format!("UNCERTAIN the local copy failed: {error}"),
    }
}
