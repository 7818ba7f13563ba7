//! What a client must do before it is served, and the limits that apply until then.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use resp::{Stream, tls};
use rustls::ServerConfig;
use rustls::server::WebPkiClientVerifier;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::rights::Rights;
use super::users::Users;
use crate::config::{Config, Right, TlsMode};
use crate::net::{Lobby, Ticket};

/// The number of connections that may be in the TLS handshake or waiting to log in.
const LOGIN_CONNECTIONS: usize = 1024;
/// The time for the TLS handshake and the login together.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of requests within which a client must log in.
pub(super) const LOGIN_REQUESTS: usize = 32;
/// The limits for each of those requests.
pub(super) const LOGIN_LIMITS: resp::Limits =
    resp::Limits { elements: 16, bulk_bytes: 4096, total_bytes: 4096, depth: 1 };

/// The TLS settings and the users of the client port. The default is open to everybody.
pub(crate) struct Access {
    tls: Option<Arc<ServerConfig>>,
    requires_tls: bool,
    pub(super) users: Option<Users>,
    /// The rights of a new connection; `None` if it must log in.
    pub(super) anonymous: Option<Rights>,
    pub(super) lobby: Arc<Lobby>,
}

impl Default for Access {
    fn default() -> Access {
        Access {
            tls: None,
            requires_tls: false,
            users: None,
            anonymous: Some(Rights::of(&[Right::Admin])),
            lobby: Lobby::new(LOGIN_CONNECTIONS, LOGIN_TIMEOUT),
        }
    }
}

impl Access {
    /// Reads `auth` and the files of `tls.clients`.
    pub(crate) fn load(config: &Config) -> Result<Access, String> {
        let mut access = Access::default();
        if let Some(files) = &config.tls.clients {
            let identity = tls::read_identity(&files.certificate, &files.key)?;
            access.tls = Some(tls::server(identity, WebPkiClientVerifier::no_client_auth()).into());
            access.requires_tls = files.mode == TlsMode::Require;
        }
        if let Some(auth) = &config.auth {
            access.users = Some(Users::new(auth));
            access.anonymous = (!auth.anonymous.is_empty()).then(|| Rights::of(&auth.anonymous));
        }
        Ok(access)
    }

    /// Performs any TLS handshake. Also returns a ticket if the client has yet to log in.
    pub(super) async fn accept(
        &self,
        tcp: TcpStream,
        source: IpAddr,
    ) -> io::Result<(Stream, Option<Ticket>)> {
        if self.anonymous.is_some() && !self.requires_tls {
            if self.tls.is_none() {
                return Ok((Stream::accept(tcp, None).await?, None));
            }
            // This may be an idle plaintext client, which owes neither a handshake nor a password.
            tcp.peek(&mut [0]).await?;
        }
        let ticket = self.lobby.enter(source);
        let mut stream = ticket.limit(Box::pin(Stream::accept(tcp, self.tls.clone()))).await??;
        if self.requires_tls && !stream.is_encrypted() {
            stream.write_all(b"-ERR this port requires TLS\r\n").await?;
            // Closing with unread input would reset the connection, which may discard the error.
            let _ = stream.tcp().try_read(&mut [0; LOGIN_LIMITS.total_bytes]);
            return Err(io::Error::other("the client does not use TLS"));
        }
        Ok((stream, self.anonymous.is_none().then_some(ticket)))
    }
}
