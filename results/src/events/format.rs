//! The format of `events.jsonl`, version 1: one record a line, in the order of time.
//!
//! ```text
//! {"time":0,"kind":"header","text":"/home/me/tests","number":1}
//! {"time":812004,"kind":"start","node":"n1"}
//! {"time":5120933,"kind":"output","node":"n1","number":214}
//! {"time":900417722,"kind":"origin","text":"2027-01-01T12:00:00.123456Z"}
//! ```
//!
//! Times are nanoseconds since the header, on the monotonic clock. The time of `origin` is zero in the history.

use serde::{Deserialize, Serialize};

pub(super) const VERSION: u64 = 1;

/// What an event is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum EventKind {
    /// The first record: the format's version, and the working directory.
    Header,
    /// The history begins, at this wall-clock time and this reading of `CLOCK_MONOTONIC`.
    Origin,
    /// The version and the checksums of a server.
    Server,
    /// A node's log has reached this length.
    Output,
    /// A process is started.
    Start,
    /// A process has ended.
    Exit,
    /// A process has been stopped by SIGSTOP.
    Pause,
    /// A process is sent SIGCONT.
    Resume,
    /// A node has begun to claim that it leads.
    Leader,
    /// A node no longer claims that.
    Follower,
    /// A line of a node's log. This kind and the following ones come from other files.
    Log,
    /// A fault begins or ends.
    Fault,
    /// A client's operation begins or ends.
    Operation,
    /// A phase of the run begins.
    Phase,
    /// A node of the bundled store suspects another, handles a hint, repairs a key or keeps a sibling.
    Store,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) time: i64,
    pub(super) kind: EventKind,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) node: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) number: Option<u64>,
}
