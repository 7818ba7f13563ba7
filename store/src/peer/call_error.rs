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

    /// Whether the other node refused a read because it may lack data: see
    /// [`CatchUp`](crate::replication::catch_up::CatchUp).
    pub fn is_catching_up(&self) -> bool {
        matches!(self, CallError::Refused(why) if why.starts_with("CATCHINGUP "))
    }
}
