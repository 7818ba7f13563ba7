//! A TCP connection with or without TLS.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::BytesMut;
use futures_util::FutureExt;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ServerConfig};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

use super::tls::handshake_error;

/// The first byte of a TLS handshake. No command and no frame between nodes begins with it.
const TLS_HANDSHAKE: u8 = 0x16;

/// A TCP connection with or without TLS. Writers must flush, because TLS buffers.
pub struct Stream(Kind);

enum Kind {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Stream {
    /// Wraps an outgoing connection. With `tls`, the server must prove that name.
    pub async fn connect(
        tcp: TcpStream,
        tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
    ) -> io::Result<Stream> {
        tcp.set_nodelay(true)?;
        let Some((config, name)) = tls else { return Ok(Stream(Kind::Plain(tcp))) };
        let tls = Box::pin(TlsConnector::from(config).connect(name, tcp)).await;
        Ok(Stream(Kind::Tls(Box::new(tls.map_err(|error| handshake_error(&error))?.into()))))
    }

    /// Wraps an incoming connection. With `tls`, its first byte decides whether it is encrypted.
    pub async fn accept(tcp: TcpStream, tls: Option<Arc<ServerConfig>>) -> io::Result<Stream> {
        tcp.set_nodelay(true)?;
        let mut first = [0];
        if let Some(config) = tls
            && tcp.peek(&mut first).await? > 0
            && first == [TLS_HANDSHAKE]
        {
            let tls = Box::pin(TlsAcceptor::from(config).accept(tcp)).await?;
            return Ok(Stream(Kind::Tls(Box::new(tls.into()))));
        }
        Ok(Stream(Kind::Plain(tcp)))
    }

    /// Whether the connection uses TLS.
    pub fn is_encrypted(&self) -> bool {
        matches!(self.0, Kind::Tls(_))
    }

    /// The other side's certificate, whose chain the handshake has verified.
    pub fn certificate(&self) -> Option<CertificateDer<'static>> {
        let Kind::Tls(tls) = &self.0 else { return None };
        tls.get_ref().1.peer_certificates()?.first().cloned()
    }

    /// The socket, to wait for its readiness.
    pub fn tcp(&self) -> &TcpStream {
        match &self.0 {
            Kind::Plain(tcp) => tcp,
            Kind::Tls(tls) => tls.get_ref().0,
        }
    }

    /// Whether written bytes have yet to reach the socket.
    pub fn needs_flush(&self) -> bool {
        matches!(&self.0, Kind::Tls(tls) if tls.get_ref().1.wants_write())
    }

    /// Writes without waiting, or flushes if `bytes` is empty.
    pub fn try_write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &self.0 {
            Kind::Plain(tcp) => tcp.try_write(bytes),
            Kind::Tls(_) if bytes.is_empty() => poll_once(self.flush()).map(|()| 0),
            Kind::Tls(_) => poll_once(self.write(bytes)),
        }
    }

    /// Reads without waiting.
    pub fn try_read_buf(&mut self, buffer: &mut BytesMut) -> io::Result<usize> {
        poll_once(self.read_buf(buffer))
    }
}

fn poll_once<T>(operation: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    // Unconstrained, so that only the socket makes it pending, and never the task's budget.
    let result = tokio::task::unconstrained(operation).now_or_never();
    result.unwrap_or_else(|| Err(ErrorKind::WouldBlock.into()))
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Kind::Plain(tcp) => Pin::new(tcp).poll_read(context, buffer),
            Kind::Tls(tls) => Pin::new(tls).poll_read(context, buffer).map(|result| match result {
                // Many clients omit `close_notify`. Both protocols detect truncated messages themselves.
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(()),
                result => result,
            }),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut self.0 {
            Kind::Plain(tcp) => Pin::new(tcp).poll_write(context, bytes),
            Kind::Tls(tls) => Pin::new(tls).poll_write(context, bytes),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Kind::Plain(_) => Poll::Ready(Ok(())),
            Kind::Tls(tls) => Pin::new(tls).poll_flush(context),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Kind::Plain(tcp) => Pin::new(tcp).poll_shutdown(context),
            Kind::Tls(tls) => Pin::new(tls).poll_shutdown(context),
        }
    }
}
