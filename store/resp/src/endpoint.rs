//! The client's side of TLS and `AUTH`, for admin commands and benchmarks.

use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, net};

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use rustls::{ClientConfig, ClientConnection, StreamOwned};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{Address, Stream, encode_request, tls};

/// The longest reply to `AUTH` that is read.
const REPLY_BYTES: usize = 512;

/// What a client needs to connect to any member. The default is plaintext without a password.
#[derive(Clone, Default)]
pub struct ConnectOptions {
    tls: Option<Arc<ClientConfig>>,
    /// The encoded `AUTH` request.
    login: Option<Bytes>,
}

impl ConnectOptions {
    /// Uses TLS, and trusts the CAs in the PEM file `ca`.
    pub fn with_tls(self, ca: &Path) -> io::Result<ConnectOptions> {
        let roots = tls::read_roots(ca).map_err(io::Error::other)?;
        Ok(ConnectOptions { tls: Some(tls::client(roots, None)), ..self })
    }

    /// Logs in on each connection.
    #[must_use]
    pub fn with_login(self, user: &str, password: &[u8]) -> ConnectOptions {
        let mut request = BytesMut::new();
        encode_request(&[b"AUTH", user.as_bytes(), password], &mut request);
        ConnectOptions { login: Some(request.freeze()), ..self }
    }

    /// Returns the server at `address`, with these options.
    pub fn endpoint(&self, address: Address) -> Endpoint {
        Endpoint { address, options: self.clone() }
    }
}

impl fmt::Debug for ConnectOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectOptions").finish_non_exhaustive()
    }
}

/// The client port of a server, and how to connect to it. Prints as its address.
#[derive(Clone, Debug)]
pub struct Endpoint {
    address: Address,
    /// How to connect, also to the other members of its cluster.
    pub options: ConnectOptions,
}

/// A blocking connection with or without TLS. Writers must flush.
pub trait BlockingStream: Read + Write + Send + Sync {}

impl<T: Read + Write + Send + Sync> BlockingStream for T {}

impl Endpoint {
    /// Resolves the address, connects and logs in, without a timeout.
    pub fn connect(&self) -> BoxFuture<'_, io::Result<Stream>> {
        Box::pin(async move {
            let tcp = tokio::net::TcpStream::connect(&self.address.resolve().await?[..]).await?;
            let tls = self.options.tls.clone().zip(Some(self.address.server_name()?));
            let mut stream = Stream::connect(tcp, tls).await?;
            if let Some(request) = &self.options.login {
                stream.write_all(request).await?;
                stream.flush().await?;
                let mut reply = Vec::new();
                while !is_logged_in(&reply)? {
                    reply.push(stream.read_u8().await?);
                }
            }
            Ok(stream)
        })
    }

    /// Resolves the address, connects and logs in. `timeout` also limits each later read and write.
    pub fn connect_blocking(&self, timeout: Duration) -> io::Result<Box<dyn BlockingStream>> {
        let mut tcp = Err(io::ErrorKind::NotFound.into());
        for address in self.address.resolve_blocking()? {
            tcp = tcp.or_else(|_: io::Error| net::TcpStream::connect_timeout(&address, timeout));
        }
        let mut tcp = tcp?;
        tcp.set_read_timeout(Some(timeout))?;
        tcp.set_write_timeout(Some(timeout))?;
        tcp.set_nodelay(true)?;
        let mut stream: Box<dyn BlockingStream> = match self.options.tls.clone() {
            Some(config) => {
                let session = ClientConnection::new(config, self.address.server_name()?);
                let mut session = session.map_err(io::Error::other)?;
                session.complete_io(&mut tcp).map_err(|error| tls::handshake_error(&error))?;
                Box::new(StreamOwned::new(session, tcp))
            }
            None => Box::new(tcp),
        };
        if let Some(request) = &self.options.login {
            stream.write_all(request)?;
            stream.flush()?;
            let (mut reply, mut byte) = (Vec::new(), [0]);
            while !is_logged_in(&reply)? {
                stream.read_exact(&mut byte)?;
                reply.extend(byte);
            }
        }
        Ok(stream)
    }
}

/// Examines the reply to `AUTH`; returns false while it is incomplete.
fn is_logged_in(reply: &[u8]) -> io::Result<bool> {
    let why = match reply {
        b"+OK\r\n" => return Ok(true),
        // This error quotes the password.
        b"-ERR unknown command" => "the server does not support AUTH".to_owned(),
        [b'-', error @ .., b'\r', b'\n'] => error.escape_ascii().to_string(),
        _ if reply.len() < REPLY_BYTES && !reply.ends_with(b"\n") => return Ok(false),
        _ => "unexpected reply to AUTH".to_owned(),
    };
    Err(io::Error::new(io::ErrorKind::PermissionDenied, why))
}

impl From<SocketAddr> for Endpoint {
    fn from(address: SocketAddr) -> Endpoint {
        ConnectOptions::default().endpoint(address.into())
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}
