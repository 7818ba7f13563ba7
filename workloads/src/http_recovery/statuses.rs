//! The result of a request in a history: the status of each redirect and of the last response, as in `302, 200`.

use checker::Value;

/// The error of a request that a rate limit has refused, which shows neither service nor an outage.
pub(super) const RATE_LIMITED: &str = "429 Too Many Requests";

/// The kinds of results, best first. An application has not recovered while its results are worse than before
/// the faults: a proxy without back ends may answer 404, and an application may redirect to its error page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ResultClass {
    Success,
    RedirectedSuccess,
    UnfollowedRedirect,
    ClientError,
}

impl ResultClass {
    pub(super) fn of(statuses: &str) -> ResultClass {
        match statuses.rsplit(' ').next().and_then(|it| it.chars().next()) {
            Some('2') if statuses.starts_with('2') => ResultClass::Success,
            Some('2') => ResultClass::RedirectedSuccess,
            Some('3') => ResultClass::UnfollowedRedirect,
            _ => ResultClass::ClientError,
        }
    }
}

pub(super) fn encode(statuses: &[u16]) -> Value {
    Value::Text(statuses.iter().map(u16::to_string).collect::<Vec<_>>().join(", "))
}

pub(super) fn text(value: &Value) -> &str {
    if let Value::Text(text) = value { text } else { "" }
}
