//! Serves schism's client protocol: JSON lines on standard input and output, one process per connection.

use std::io::{self, Write};
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, from_value, json};

/// Why an operation did not succeed.
pub enum Error {
    NotSupported,
    /// The operation certainly had no effect.
    Rejected(String),
    /// A compare-and-set found another value or none. This is checked like a read.
    Mismatch,
    /// `read_replica` asked a node that does not own the key.
    NotReplica,
    /// The server returned data that no client can have written. This is a violation.
    Corrupt(String),
    /// The operation may have had an effect. `?` turns every error into this.
    Indefinite(String),
}

impl<E: std::error::Error> From<E> for Error {
    fn from(error: E) -> Error {
        Error::Indefinite(error.to_string())
    }
}

/// What a key holds.
pub struct Record {
    pub value: i64,
    /// Empty, or letters that make the server's files grow.
    pub padding: String,
}

fn read_reply(kind: &str, record: Option<Record>) -> Value {
    let (value, padding) = record.map(|it| (it.value, it.padding)).unzip();
    json!({ "type": kind, "value": value, "padding": padding })
}

/// One connection to one node, with the operations on registers.
pub trait Connection: Sized {
    fn connect(address: SocketAddr, timeout: Duration) -> Result<Self, Error>;
    fn read(&mut self, key: &str) -> Result<Option<Record>, Error>;
    fn read_replica(&mut self, key: &str) -> Result<Option<Record>, Error>;
    fn write(&mut self, key: &str, record: Record) -> Result<(), Error>;
    fn delete(&mut self, key: &str) -> Result<(), Error>;
    fn compare_and_set(&mut self, key: &str, from: i64, to: i64) -> Result<(), Error>;
}

fn invoke<C: Connection>(client: &mut Option<C>, request: &Value) -> Result<Value, Error> {
    let key = request["key"].as_str().unwrap_or_default();
    let integer = |field: &str| from_value::<i64>(request[field].clone());
    match (request["type"].as_str(), client) {
        (Some("init"), client) => {
            let timeout = Duration::from_millis(from_value(request["timeout_ms"].clone())?);
            *client = Some(C::connect(from_value(request["node"].clone())?, timeout)?);
            Ok(json!({ "type": "init_ok" }))
        }
        (Some("read"), Some(client)) => Ok(read_reply("read_ok", client.read(key)?)),
        (Some("read_replica"), Some(client)) => {
            Ok(read_reply("read_replica_ok", client.read_replica(key)?))
        }
        (Some("write"), Some(client)) => {
            let padding = request["padding"].as_str().unwrap_or_default().to_owned();
            client.write(key, Record { value: integer("value")?, padding })?;
            Ok(json!({ "type": "write_ok" }))
        }
        (Some("delete"), Some(client)) => {
            client.delete(key)?;
            Ok(json!({ "type": "delete_ok" }))
        }
        (Some("cas"), Some(client)) => {
            client.compare_and_set(key, integer("from")?, integer("to")?)?;
            Ok(json!({ "type": "cas_ok" }))
        }
        _ => Err(Error::NotSupported),
    }
}

/// Answers requests until standard input ends.
pub fn serve<C: Connection>() -> io::Result<()> {
    let mut client: Option<C> = None;
    for line in io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let mut reply = invoke(&mut client, &request).unwrap_or_else(|error| {
            let is_corrupt = matches!(error, Error::Corrupt(_));
            // The error codes of the protocol.
            let (code, text) = match error {
                Error::NotSupported => (10, format!("{} is not implemented", request["type"])),
                Error::Rejected(text) => (11, text),
                Error::Indefinite(text) | Error::Corrupt(text) => (13, text),
                Error::Mismatch => (22, "another value".to_owned()),
                Error::NotReplica => (32, "this node does not own the key".to_owned()),
            };
            json!({ "type": "error", "code": code, "text": text, "corrupt": is_corrupt })
        });
        reply["in_reply_to"] = request["msg_id"].clone();
        writeln!(io::stdout(), "{reply}")?;
    }
    Ok(())
}
