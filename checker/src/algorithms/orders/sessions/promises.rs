//! The session guarantees, and what each implies for the order of versions.
//!
//! ```text
//! read your writes      wrote a, then reads b                    a = b or a before b
//! monotonic reads       reads a, then reads b                    a = b or a before b
//! monotonic writes      writes a, then writes b                  a before b
//! writes follow reads   reads a, then writes b                   a before b
//! ```
//!
//! This is their meaning within a key. Across keys, they describe the *database* from which a
//! server answers. A server that holds a write also holds what the write's session had written
//! before (monotonic writes) and read before (writes follow reads). A server that answers a session
//! holds what that session had written (read your writes) and read (monotonic reads). The four
//! together come close to causal consistency (Brzeziński, Sobaniec and Wawrzyniak, "From Session
//! Causality to Causal Consistency", 2004), which `patterns` checks.
//!
//! Source: Terry, Demers, Petersen, Spreitzer, Theimer and Welch, "Session Guarantees for Weakly
//! Consistent Replicated Data", 1994.

use crate::AnomalyKind;

/// A session guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SessionGuarantee {
    /// A read returns what its session wrote, or something newer.
    ReadYourWrites,
    /// A read returns what its session had read, or something newer.
    MonotonicReads,
    /// The writes of a session take effect in the order of the session.
    MonotonicWrites,
    /// A write takes effect after the writes that its session had read.
    WritesFollowReads,
}

impl SessionGuarantee {
    /// All four session guarantees.
    pub const ALL: [SessionGuarantee; 4] = [
        SessionGuarantee::ReadYourWrites,
        SessionGuarantee::MonotonicReads,
        SessionGuarantee::MonotonicWrites,
        SessionGuarantee::WritesFollowReads,
    ];

    /// Returns the guarantee's established name.
    pub fn name(self) -> &'static str {
        self.anomaly_kind().name()
    }

    /// Returns the anomaly that violates only this guarantee.
    pub(crate) fn anomaly_kind(self) -> AnomalyKind {
        match self {
            SessionGuarantee::ReadYourWrites => AnomalyKind::ReadYourWrites,
            SessionGuarantee::MonotonicReads => AnomalyKind::MonotonicReads,
            SessionGuarantee::MonotonicWrites => AnomalyKind::MonotonicWrites,
            SessionGuarantee::WritesFollowReads => AnomalyKind::WritesFollowReads,
        }
    }
}

impl std::fmt::Display for SessionGuarantee {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
