//! Connects schism to your server. Edit `Client`; adapter.rs needs no changes.
//!
//! Return `Error::Rejected` if an operation certainly had no effect. After an error from `?`, it may
//! have had one. Return `Error::Corrupt` for data that no client can have written, which is a
//! violation. Standard output carries the replies to schism, so print to standard error.

mod adapter;

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use adapter::{Connection, Error, Record};

/// One connection to one node. Turn off your driver's retries: they can apply a write twice.
struct Client {
    address: SocketAddr,
    timeout: Duration,
}

impl Connection for Client {
    fn connect(address: SocketAddr, timeout: Duration) -> Result<Client, Error> {
        TcpStream::connect_timeout(&address, timeout)?;
        Ok(Client { address, timeout })
    }

    /// Returns the record, or `None` if the key does not exist.
    fn read(&mut self, key: &str) -> Result<Option<Record>, Error> {
        parse_record(&self.call(&format!("GET {key}\n"))?)
    }

    /// Returns this node's own copy. If your server has no local reads, return `Error::NotSupported`.
    fn read_replica(&mut self, key: &str) -> Result<Option<Record>, Error> {
        match self.call(&format!("LOCAL {key}\n"))?.as_str() {
            // `None` would mean that this node has lost the key.
            "NOTREPLICA" => Err(Error::NotReplica),
            reply => parse_record(reply),
        }
    }

    fn write(&mut self, key: &str, Record { value, padding }: Record) -> Result<(), Error> {
        self.update(&format!("SET {key} {}\n", format!("{value} {padding}").trim_end()))
    }

    /// If your server has no deletes, return `Error::NotSupported`.
    fn delete(&mut self, key: &str) -> Result<(), Error> {
        self.update(&format!("DEL {key}\n"))
    }

    /// Writes `to` if the value is `from`. Returns `Mismatch` if the key has another value or none.
    fn compare_and_set(&mut self, key: &str, from: i64, to: i64) -> Result<(), Error> {
        match self.call(&format!("CAS {key} {from} {to}\n"))?.as_str() {
            "OK" => Ok(()),
            "MISMATCH" => Err(Error::Mismatch),
            reply => Err(Error::Indefinite(format!("unexpected reply {reply:?}"))),
        }
    }
}

impl Client {
    fn update(&self, request: &str) -> Result<(), Error> {
        match self.call(request)?.as_str() {
            "OK" => Ok(()),
            reply => Err(Error::Indefinite(format!("unexpected reply {reply:?}"))),
        }
    }

    /// Uses a socket per request, so that a late reply cannot answer the next request.
    fn call(&self, request: &str) -> Result<String, Error> {
        let mut stream = TcpStream::connect_timeout(&self.address, self.timeout)?;
        stream.set_read_timeout(Some(self.timeout))?;
        stream.write_all(request.as_bytes())?;
        let mut line = Vec::new();
        BufReader::new(stream).read_until(b'\n', &mut line)?;
        let reply = String::from_utf8_lossy(&line).trim().to_owned();
        if reply.is_empty() || !line.ends_with(b"\n") {
            return Err(Error::Indefinite(format!("incomplete reply {reply:?}")));
        }
        if reply == "UNAVAILABLE" { Err(Error::Rejected(reply)) } else { Ok(reply) }
    }
}

/// Parses the reply to a read. A first word in capitals, such as UNKNOWN, is an error.
fn parse_record(reply: &str) -> Result<Option<Record>, Error> {
    let word = reply.split([' ', ':']).next().unwrap_or_default();
    if !word.is_empty() && word.chars().all(|it| it.is_ascii_uppercase() || it == '_') {
        return Err(Error::Indefinite(reply.to_owned()));
    }
    let (value, padding) = reply.split_once(' ').unwrap_or((reply, ""));
    let value: Option<i64> =
        serde_json::from_str(value).map_err(|_| Error::Corrupt(format!("{reply:?}")))?;
    Ok(value.map(|value| Record { value, padding: padding.to_owned() }))
}

fn main() -> io::Result<()> {
    adapter::serve::<Client>()
}
