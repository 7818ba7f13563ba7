//! Connects schism to your server. Edit `Client`.
//!
//! Schism starts one process per connection, and exchanges JSON lines with it on standard input and
//! output. Print anything else to standard error.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::{Value, from_value, json};

enum Error {
    NotSupported,
    /// The operation certainly had no effect.
    Rejected(String),
    /// The operation may have had an effect. `?` turns every error into this.
    Indefinite(String),
}

impl<E: std::error::Error> From<E> for Error {
    fn from(error: E) -> Error {
        Error::Indefinite(error.to_string())
    }
}

/// One connection to one node. Turn off your driver's retries: they can apply a write twice.
struct Client {
    address: SocketAddr,
    timeout: Duration,
}

impl Client {
    fn connect(address: SocketAddr, timeout: Duration) -> Result<Client, Error> {
        TcpStream::connect_timeout(&address, timeout)?;
        Ok(Client { address, timeout })
    }

    /// Returns the value, or `None` if the key does not exist.
    fn read(&mut self, key: &str) -> Result<Option<i64>, Error> {
        Ok(serde_json::from_str(&self.call(&format!("GET {key}\n"))?)?)
    }

    /// Returns this node's own copy. If your server has no such read, call `read`.
    fn read_replica(&mut self, key: &str) -> Result<Option<i64>, Error> {
        Ok(serde_json::from_str(&self.call(&format!("LOCAL {key}\n"))?)?)
    }

    fn write(&mut self, key: &str, value: i64) -> Result<(), Error> {
        match self.call(&format!("SET {key} {value}\n"))?.as_str() {
            "OK" => Ok(()),
            reply => Err(Error::Indefinite(format!("unexpected reply {reply:?}"))),
        }
    }

    /// Uses a socket per request, so that a late reply cannot answer the next request.
    fn call(&self, request: &str) -> Result<String, Error> {
        let mut stream = TcpStream::connect_timeout(&self.address, self.timeout)?;
        stream.set_read_timeout(Some(self.timeout))?;
        stream.write_all(request.as_bytes())?;
        let mut line = String::new();
        BufReader::new(stream).read_line(&mut line)?;
        let reply = line.trim().to_owned();
        if reply == "UNAVAILABLE" { Err(Error::Rejected(reply)) } else { Ok(reply) }
    }
}

fn invoke(client: &mut Option<Client>, request: &Value) -> Result<Value, Error> {
    let key = request["key"].as_str().unwrap_or_default();
    match (request["type"].as_str(), client) {
        (Some("init"), client) => {
            let timeout = Duration::from_millis(from_value(request["timeout_ms"].clone())?);
            *client = Some(Client::connect(from_value(request["node"].clone())?, timeout)?);
            Ok(json!({ "type": "init_ok" }))
        }
        (Some("read"), Some(client)) => {
            Ok(json!({ "type": "read_ok", "value": client.read(key)? }))
        }
        (Some("read_replica"), Some(client)) => {
            Ok(json!({ "type": "read_replica_ok", "value": client.read_replica(key)? }))
        }
        (Some("write"), Some(client)) => {
            client.write(key, from_value(request["value"].clone())?)?;
            Ok(json!({ "type": "write_ok" }))
        }
        _ => Err(Error::NotSupported),
    }
}

fn main() -> io::Result<()> {
    let mut client = None;
    for line in io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let mut reply = invoke(&mut client, &request).unwrap_or_else(|error| {
            // Maelstrom's error codes.
            let (code, text) = match error {
                Error::NotSupported => (10, format!("{} is not implemented", request["type"])),
                Error::Rejected(text) => (11, text),
                Error::Indefinite(text) => (13, text),
            };
            json!({ "type": "error", "code": code, "text": text })
        });
        reply["in_reply_to"] = request["msg_id"].clone();
        writeln!(io::stdout(), "{reply}")?;
    }
    Ok(())
}
