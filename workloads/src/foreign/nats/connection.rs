//! A connection to one NATS server, which carries one request at a time.
//!
//! The protocol is implemented here, because client libraries reconnect and resend by themselves.
//!
//! Source: NATS client protocol.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use crate::Login;

pub(super) struct Connection {
    stream: BufReader<TcpStream>,
    pub(super) server: String,
    /// Prefix of this connection's reply subjects. Subjects span the cluster, so it must be unique
    /// there, which a local address and port are not.
    inbox: String,
    /// Number of the last request. It ends the reply subject, so a late reply answers no other request.
    last: u64,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    /// The server sent a status message in place of a reply.
    #[error("status {0}{hint}", hint = if *.0 == 503 { ": no responders" } else { "" })]
    Status(u16),
    #[error("{} {}", .0.code, .0.description)]
    Api(ApiError),
    #[error("{0}")]
    Unsent(String),
    /// The connection failed, or the reply cannot be used.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl Error {
    pub(super) fn other(message: impl Into<String>) -> Error {
        Error::Io(io::Error::other(message.into()))
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct ApiError {
    pub(super) code: u16,
    #[serde(default)]
    pub(super) err_code: u32,
    #[serde(default)]
    description: String,
}

pub(super) struct Message {
    pub(super) subject: String,
    /// Empty if the message has no reply subject.
    pub(super) reply_to: String,
    body: Vec<u8>,
}

impl Message {
    fn parse<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let reply: serde_json::Value =
            serde_json::from_slice(&self.body).map_err(io::Error::from)?;
        match reply.get("error") {
            Some(error) => Err(Error::Api(ApiError::deserialize(error).map_err(io::Error::from)?)),
            None => Ok(T::deserialize(reply).map_err(io::Error::from)?),
        }
    }
}

#[derive(Deserialize)]
struct ServerInfo {
    server_name: String,
    /// New at each start of the server.
    server_id: String,
    client_id: u64,
}

impl Connection {
    pub(super) async fn open(server: SocketAddr, login: &Login) -> io::Result<Connection> {
        let mut stream = BufReader::new(TcpStream::connect(server).await?);
        stream.get_ref().set_nodelay(true)?;
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let info = line.strip_prefix("INFO ").ok_or_else(|| {
            io::Error::other(format!("not a NATS server: it sent {:?}", line.trim_end()))
        })?;
        let ServerInfo { server_name, server_id, client_id } = serde_json::from_str(info)?;
        let inbox = format!("_INBOX.{server_id}-{client_id}");
        let mut options = json!({ "verbose": false, "headers": true, "no_responders": true });
        if let Some(user) = &login.user {
            options["user"] = json!(user);
            options["pass"] = json!(login.password);
        } else if let Some(token) = &login.password {
            options["auth_token"] = json!(token);
        }
        stream.write_all(format!("CONNECT {options}\r\nSUB {inbox}.* 1\r\n").as_bytes()).await?;
        Ok(Connection { stream, server: server_name, inbox, last: 0 })
    }

    pub(super) async fn request<T: DeserializeOwned>(
        &mut self,
        subject: &str,
        payload: &str,
    ) -> Result<T, Error> {
        self.send(subject, payload).await?;
        loop {
            let message = self.receive().await?;
            if message.subject == self.reply_subject() {
                return message.parse();
            }
        }
    }

    /// Repeats a request until a reply `is_wanted`: after each other reply, and after `interval` without
    /// one. So the requests overlap on slow links, and one that is never answered blocks no other.
    pub(super) async fn request_until<T: DeserializeOwned>(
        &mut self,
        subject: &str,
        payload: &str,
        interval: Duration,
        is_wanted: impl Fn(&T) -> bool,
    ) -> Result<T, Error> {
        self.last += 1;
        loop {
            self.publish(subject, payload).await?;
            // Unlike `receive`, `fill_buf` loses no input when it is cancelled.
            while tokio::time::timeout(interval, self.stream.fill_buf()).await.is_ok() {
                let message = self.read_frame().await?;
                if let Some(message) = message.filter(|it| it.subject == self.reply_subject()) {
                    match message.parse()? {
                        reply if is_wanted(&reply) => return Ok(reply),
                        _ => break,
                    }
                }
            }
        }
    }

    /// Publishes `payload` with a new reply subject.
    pub(super) async fn send(&mut self, subject: &str, payload: &str) -> io::Result<()> {
        self.last += 1;
        self.publish(subject, payload).await
    }

    async fn publish(&mut self, subject: &str, payload: &str) -> io::Result<()> {
        let reply_to = self.reply_subject();
        let message = format!("PUB {subject} {reply_to} {}\r\n{payload}\r\n", payload.len());
        self.stream.write_all(message.as_bytes()).await
    }

    /// Returns the next message. A status message for the last request is an error.
    pub(super) async fn receive(&mut self) -> Result<Message, Error> {
        loop {
            if let Some(message) = self.read_frame().await? {
                return Ok(message);
            }
        }
    }

    /// Reads one frame, and returns it if it is a message.
    async fn read_frame(&mut self) -> Result<Option<Message>, Error> {
        let mut line = String::new();
        if self.stream.read_line(&mut line).await? == 0 {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        let (subject, reply_to, header_bytes, bytes) = match words[..] {
            ["MSG", subject, _, ref reply_to @ .., bytes] => (subject, reply_to, "0", bytes),
            ["HMSG", subject, _, ref reply_to @ .., header_bytes, bytes] => {
                (subject, reply_to, header_bytes, bytes)
            }
            ["PING"] => {
                self.stream.write_all(b"PONG\r\n").await?;
                return Ok(None);
            }
            ["-ERR", ..] => return Err(Error::other(line.trim_end())),
            _ => return Ok(None),
        };
        let length = |word: &str| word.parse::<u32>().map_err(io::Error::other);
        let (header_bytes, bytes) = (length(header_bytes)? as usize, length(bytes)? as usize);
        let mut header = vec![0; bytes + 2];
        self.stream.read_exact(&mut header).await?;
        header.truncate(bytes);
        let body = header.split_off(header_bytes.min(bytes));
        match status(&header) {
            Some(status) if subject == self.reply_subject() => Err(Error::Status(status)),
            _ => {
                Ok(Some(Message { subject: subject.to_owned(), reply_to: reply_to.concat(), body }))
            }
        }
    }

    fn reply_subject(&self) -> String {
        format!("{}.{}", self.inbox, self.last)
    }
}

/// Returns the status in a header such as `NATS/1.0 503`.
fn status(header: &[u8]) -> Option<u16> {
    str::from_utf8(header.strip_prefix(b"NATS/1.0 ")?.get(..3)?).ok()?.parse().ok()
}
