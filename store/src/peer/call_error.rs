//! The errors of a request to another node.

/// Why a request has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// There is no connection; nothing was sent.
    #[error("not connected")]
    NotConnected,
    /// Too many bytes wait to be sent already; nothing was sent.
    #[error("overloaded")]
    Overloaded,
    /// The connection broke after the request may have been sent.
    #[error("connection lost")]
    Lost,
    /// There was no answer by the deadline.
    #[error("no answer in time")]
    Late,
    /// The other node refused, with this message.
    #[error("{0}")]
    Refused(String),
    /// The answer does not fit the request.
    #[error("reply out of order")]
    Confused,
}

impl CallError {
    /// Whether the request certainly never left this node.
    pub fn is_unsent(&self) -> bool {
        matches!(self, CallError::NotConnected | CallError::Overloaded)
    }

    /// Whether the other node refused a read because it may lack data: it
    /// [catches up](crate::replication::catch_up), or has [lost](crate::replication::range_repair) the key.
    pub fn lacks_data(&self) -> bool {
        let is_reason = |why: &str| why.starts_with("CATCHINGUP ") || why.starts_with("CORRUPT ");
        matches!(self, CallError::Refused(why) if is_reason(why))
    }
}
