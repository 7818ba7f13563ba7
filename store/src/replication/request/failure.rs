//! Failures of requests, and whether they are definite.
//!
//! The first word of the message says so: `UNAVAILABLE` only if nothing can have been written on
//! any node, `UNCERTAIN` as soon as anything was sent. A client that takes the second for "did not
//! happen" will one day read a value that it believes it never wrote.

use std::fmt;

use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::peer::CallError;

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The request was refused before it had any effect.
    Refused(String),
    /// The size of the pair in bytes, and the limit it exceeds.
    TooBig(usize, usize),
    /// The node has this many requests in progress, its limit.
    Overloaded(usize),
    /// No quorum, and nothing was written on any node.
    Unavailable(Shortfall),
    /// The write was sent, and too few replicas acknowledged it.
    Uncertain(Shortfall),
    /// This node is no primary of the key; the text names them.
    NotReplica(String),
    /// The error message of another node.
    Relayed(String),
    /// The request would have waited too long for this node, and was not begun.
    Backlogged(NodeId),
}

/// What a quorum needed and reached, and the errors of the missing nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shortfall {
    /// The state of the quorum: `read needs 2 of 3, 1 replied: n2; refused: n1, n3`.
    pub quorum: String,
    /// The nodes that did not reply, with their errors.
    pub missing: Vec<(NodeId, CallError)>,
}

impl Shortfall {
    /// The shortfall of `quorum`.
    pub fn new(quorum: &impl fmt::Display, missing: &[(NodeId, CallError)]) -> Shortfall {
        Shortfall { quorum: quorum.to_string(), missing: missing.to_vec() }
    }
}

impl Failure {
    /// The failure of a write that was sent, and that too few replicas acknowledged.
    pub(crate) fn after_sending(shortfall: Shortfall) -> Failure {
        if Bug::TimeoutIsDefinite.is_planted() {
            return Failure::Unavailable(shortfall);
        }
        Failure::Uncertain(shortfall)
    }

    /// Whether the request certainly had no effect.
    pub fn is_definite(&self) -> bool {
        match self {
            Failure::Uncertain(_) => false,
            Failure::Relayed(text) => !text.starts_with("UNCERTAIN"),
            _ => true,
        }
    }

    /// Converts the failure of a request that has already written something: an `UNAVAILABLE`
    /// becomes `UNCERTAIN`.
    #[must_use]
    pub fn after_a_write(self) -> Failure {
        match self {
            failure if !failure.is_definite() => failure,
            Failure::Unavailable(shortfall) => Failure::Uncertain(shortfall),
            other => Failure::Relayed(format!("UNCERTAIN part of it was written; then: {other}")),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Refused(why) => write!(f, "ERR {why}"),
            Failure::TooBig(bytes, limit) => {
                write!(f, "TOOBIG key and value are {bytes} bytes, the limit is {limit}")
            }
            Failure::Overloaded(requests) => {
                write!(
                    f,
                    "OVERLOADED this node has {requests} requests under way; nothing was done"
                )
            }
            Failure::Backlogged(node) => {
                write!(f, "OVERLOADED too many requests wait for {node}; nothing was done")
            }
            Failure::Unavailable(shortfall) => write!(f, "UNAVAILABLE {shortfall}"),
            Failure::Uncertain(shortfall) => write!(f, "UNCERTAIN {shortfall}"),
            Failure::NotReplica(primaries) => {
                write!(f, "NOTREPLICA the primaries of this key are {primaries}")
            }
            Failure::Relayed(text) => f.write_str(text),
        }
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.quorum)?;
        for (place, (node, why)) in self.missing.iter().enumerate() {
            write!(f, "{} {node}: {why}", if place == 0 { ";" } else { "," })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shortfall() -> Shortfall {
        let [n1, n2, n3] = ["n1", "n2", "n3"].map(|name| NodeId::new(name).unwrap());
        let mut quorum =
            crate::replication::quorum::ReadQuorum::new([n1.clone(), n2.clone(), n3.clone()], 2);
        quorum.add(&n1, None);
        quorum.refuse(&n2);
        quorum.refuse(&n3);
        Shortfall::new(&quorum, &[(n2, CallError::NotConnected), (n3, CallError::Late)])
    }

    #[test]
    fn a_shortfall_says_needed_reached_and_who_refused() {
        assert_eq!(
            Failure::Unavailable(shortfall()).to_string(),
            "UNAVAILABLE read needs 2 of 3, 1 replied: n1; refused: n2, n3; \
             n2: not connected, n3: no answer in time"
        );
    }

    #[test]
    fn after_a_write_nothing_is_definite() {
        let failures = [
            Failure::Refused("no".into()),
            Failure::TooBig(2, 1),
            Failure::Overloaded(9),
            Failure::Unavailable(shortfall()),
            Failure::Uncertain(shortfall()),
            Failure::Relayed("UNAVAILABLE x".into()),
        ];
        for failure in failures {
            let after = failure.clone().after_a_write();
            assert!(!after.is_definite(), "{failure} became {after}");
            assert!(after.to_string().starts_with("UNCERTAIN "), "{after}");
        }
    }
}
