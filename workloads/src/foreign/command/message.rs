//! The replies of a subprocess client.

use checker::{CorruptValues, Value};
use serde::{Deserialize, Deserializer};
use serde_json::Value as Json;

use crate::foreign::NOT_REPLICA;

/// Numbers of errors after which an operation has certainly not happened: all of Maelstrom's but 0
/// (timeout) and 13 (crash), and 31 and 32, which only this protocol has.
const DEFINITE: [u32; 11] = [1, 10, 11, 12, 14, 20, 21, 22, 30, 31, NOT_A_REPLICA];
/// In reply to a local read: the node does not own the key.
const NOT_A_REPLICA: u32 = 32;

/// A reply of the program. Unknown fields are ignored.
#[derive(Default, Deserialize)]
pub(crate) struct Reply {
    pub(super) r#type: String,
    pub(super) in_reply_to: u64,
    /// `None`: the field is missing. `null` is a value.
    #[serde(default, deserialize_with = "given")]
    pub(super) value: Option<Json>,
    /// What the server had stored after the value. A client need not return it.
    #[serde(default)]
    padding: Option<String>,
    #[serde(default)]
    pub(super) version: Option<String>,
    #[serde(default)]
    pub(super) code: u32,
    #[serde(default)]
    pub(super) text: String,
    /// The causal context of the siblings that were read.
    #[serde(default)]
    pub(super) context: Json,
    /// The steps of a transaction, with their results.
    #[serde(default)]
    pub(crate) txn: Value,
    /// In the reply to the first `init`: whether this process serves all connections.
    #[serde(default)]
    pub(super) multiplex: bool,
    /// With an error: whether the connection is lost.
    #[serde(default)]
    pub(crate) reconnect: bool,
    /// With an error: whether the server returned data that no client can have written.
    #[serde(default)]
    corrupt: bool,
}

impl Reply {
    pub(super) fn parse(line: &str) -> Result<Reply, String> {
        let mut reply: Reply = serde_json::from_str(line).map_err(|error| {
            format!("wrote {line:?}, where a reply was expected: {error}; log to standard error")
        })?;
        // Whatever its code, such an error is indefinite, and neither a missing key nor a mismatch.
        if reply.corrupt {
            reply.code = 0;
        }
        Ok(reply)
    }

    /// Turns a reply into a corrupt value if it has a padding other than the one that was written with its value.
    pub(super) fn verify_padding(&mut self, padding_of: impl Fn(Option<i64>) -> Option<String>) {
        let Some(found) = self.padding.take().filter(|it| !it.is_empty()) else { return };
        let value = self.value.clone().unwrap_or_default();
        if padding_of(value.as_i64()).as_ref() != Some(&found) {
            let text =
                format!("{value} with {} bytes of another padding: {found:.40}", found.len());
            *self = Reply { r#type: "error".into(), corrupt: true, text, ..Reply::default() };
        }
    }

    /// Returns the indefinite error that stands for a missing reply.
    pub(super) fn timeout() -> Reply {
        Reply { r#type: "error".into(), text: "no reply in time".into(), ..Reply::default() }
    }

    /// Returns the message of an error, and whether the operation certainly had no effect.
    pub(crate) fn error(&self) -> Option<(String, bool)> {
        let message = || {
            if self.corrupt {
                format!("{}{}", CorruptValues::ERROR_PREFIX, self.text)
            } else if self.code == NOT_A_REPLICA {
                format!("{NOT_REPLICA} (error {NOT_A_REPLICA}): {}", self.text)
            } else {
                format!("error {}: {}", self.code, self.text)
            }
        };
        (self.r#type == "error").then(|| (message(), DEFINITE.contains(&self.code)))
    }
}

fn given<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Json>, D::Error> {
    Json::deserialize(deserializer).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_padding_that_differs_from_the_written_one_is_corrupt() {
        for (fields, is_corrupt) in [
            (r#""value":7"#, false),
            (r#""value":7,"padding":"""#, false),
            (r#""value":7,"padding":"abc""#, false),
            (r#""value":null,"padding":null"#, false),
            (r#""value":7,"padding":"ab""#, true),
            (r#""value":8,"padding":"abc""#, true),
            (r#""value":null,"padding":"abc""#, true),
        ] {
            let line = format!(r#"{{"type":"read_ok","in_reply_to":1,{fields}}}"#);
            let mut reply = Reply::parse(&line).unwrap();
            reply.verify_padding(|value| (value == Some(7)).then(|| "abc".to_owned()));
            let error = reply.error().filter(|it| it.0.starts_with(CorruptValues::ERROR_PREFIX));
            assert_eq!(error.is_some(), is_corrupt, "{fields}");
        }
    }
}
