//! The ways in which a request on a connection can fail.

/// The error of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestError {
    /// The connection did not accept a single byte of the request.
    Unsent(std::io::ErrorKind),
    /// At least a part of the request was sent, and no reply came in time.
    Timeout,
    /// At least a part of the request was sent, and then the connection failed or was closed.
    Lost(std::io::ErrorKind),
    /// The reply is not valid RESP, or impossible for this request.
    Garbled(String),
    /// The node replied with an error; this is its whole text.
    Refused(String),
}

impl RequestError {
    /// Whether the connection can carry another request. It can only after an error reply, because
    /// in all other cases a late reply may follow.
    pub fn can_continue(&self) -> bool {
        matches!(self, RequestError::Refused(_))
    }

    /// Whether this is an error reply whose first word is one of `words`.
    pub fn begins_with(&self, words: &[&str]) -> bool {
        let RequestError::Refused(text) = self else { return false };
        words.contains(&text.split(' ').next().unwrap_or_default())
    }
}

impl std::fmt::Display for RequestError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RequestError::Unsent(kind) => write!(f, "not sent: {kind}"),
            RequestError::Timeout => f.write_str("no reply in time"),
            RequestError::Lost(kind) => write!(f, "connection lost: {kind}"),
            RequestError::Garbled(reply) => write!(f, "unexpected reply: {reply}"),
            RequestError::Refused(text) => f.write_str(text),
        }
    }
}
