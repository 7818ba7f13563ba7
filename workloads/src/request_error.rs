//! Classifies errors of requests: which ones prove that an operation had no effect.
//!
//! Wrong classifications make a harness unreliable. If a write is recorded as *failed* and its
//! value appears later, the checkers report an invented value, although the store is correct. If
//! every error is indefinite, real violations hide behind operations that never end. So a write is
//! a `Fail` only if it cannot have happened and cannot happen later, and an `Info` in every other
//! case, including error words that are unknown here. A read without a reply is always a `Fail`: it
//! changed nothing, and says nothing.
//!
//! | error | read | write |
//! |---|---|---|
//! | nothing was sent (refused, unreachable, reset before the first byte) | fail | fail |
//! | `ERR` `TOOBIG` `WRONGTYPE` `NOTREPLICA` `OVERLOADED` `UNAVAILABLE` | fail | fail |
//! | `UNCERTAIN`, any other word | fail | info |
//! | timeout, connection lost, a malformed reply | fail | info |
//!
//! Source: Jepsen's rule for clients (`:fail` means it definitely did not take place), and the
//! error words of the store's protocol.

use checker::Function;
use resp::Reply;
pub use resp::RequestError;

use crate::client::Completion;

/// The first words of error replies that guarantee that the request had no effect and never will.
const DEFINITE: [&str; 6] =
    ["ERR", "NOTREPLICA", "OVERLOADED", "TOOBIG", "UNAVAILABLE", "WRONGTYPE"];

/// Returns the outcome of an operation `f` that ended with `error`: never `Ok`, and `Fail` only
/// if the operation certainly had no effect.
pub fn classify(f: &Function, error: &RequestError) -> Completion {
    unanswered(f, error.to_string(), is_definite(error))
}

/// Returns the outcome of an operation `f` that ended with the error `message`. `is_definite`: the
/// operation certainly had no effect.
pub(crate) fn unanswered(f: &Function, message: String, is_definite: bool) -> Completion {
    if is_definite || is_read(f) { Completion::Fail(message) } else { Completion::Info(message) }
}

/// Whether an operation never has an effect. An unknown function may have one.
pub(crate) fn is_read(f: &Function) -> bool {
    matches!(f, Function::Read | Function::ReadReplica)
}

fn is_definite(error: &RequestError) -> bool {
    match error {
        RequestError::Unsent(_) => true,
        RequestError::Timeout | RequestError::Lost(_) | RequestError::Garbled(_) => false,
        RequestError::Refused(_) => error.begins_with(&DEFINITE),
    }
}

/// Returns the error for a reply that is impossible for its request.
pub fn unexpected_reply(reply: &Reply) -> RequestError {
    RequestError::Garbled(format!("{reply:?}"))
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use super::*;

    fn refused(text: &str) -> RequestError {
        RequestError::Refused(text.into())
    }

    #[test]
    fn writes_fail_only_when_definite() {
        let table = [
            (RequestError::Unsent(ErrorKind::ConnectionRefused), true),
            (RequestError::Unsent(ErrorKind::BrokenPipe), true),
            (refused("UNAVAILABLE 1 of 2 acknowledged"), true),
            (refused("ERR unknown command"), true),
            (refused("TOOBIG 11000 bytes"), true),
            (refused("OVERLOADED 9 requests"), true),
            (refused("WRONGTYPE"), true),
            (refused("NOTREPLICA register:1"), true),
            (refused("UNCERTAIN 1 of 2 acknowledged"), false),
            (refused("LOADING the dataset"), false),
            (refused("ERRATIC is another word"), false),
            (refused("err is another word"), false),
            (refused(" ERR is not first"), false),
            (refused(""), false),
            (RequestError::Timeout, false),
            (RequestError::Lost(ErrorKind::UnexpectedEof), false),
            (RequestError::Lost(ErrorKind::ConnectionReset), false),
            (RequestError::Garbled("Integer(1)".into()), false),
        ];
        for f in [Function::Write, Function::Delete, Function::Add, Function::Other("cas".into())] {
            for (error, definite) in &table {
                let is_fail = matches!(classify(&f, error), Completion::Fail(_));
                assert_eq!(is_fail, *definite, "{f:?} {error:?}");
            }
        }
    }

    #[test]
    fn reads_fail_whatever_happens() {
        for f in [Function::Read, Function::ReadReplica] {
            for error in [
                RequestError::Unsent(ErrorKind::ConnectionRefused),
                RequestError::Timeout,
                RequestError::Lost(ErrorKind::ConnectionReset),
                RequestError::Garbled("Nil".into()),
                refused("UNCERTAIN"),
            ] {
                let completion = classify(&f, &error);
                assert_eq!(completion, Completion::Fail(error.to_string()), "{f:?}");
            }
        }
    }

    #[test]
    fn only_an_error_reply_leaves_the_connection_in_step() {
        assert!(refused("UNCERTAIN").can_continue());
        assert!(!RequestError::Timeout.can_continue());
        assert!(!RequestError::Lost(ErrorKind::UnexpectedEof).can_continue());
        assert!(!RequestError::Garbled(String::new()).can_continue());
        assert!(!RequestError::Unsent(ErrorKind::BrokenPipe).can_continue());
    }
}
