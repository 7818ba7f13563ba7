//! Opens HTTP/1.1 connections.

use std::io;
use std::net::SocketAddr;

use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

pub(crate) async fn open(server: SocketAddr) -> io::Result<SendRequest<String>> {
    let stream = TcpStream::connect(server).await?;
    stream.set_nodelay(true)?;
    let (sender, connection) =
        http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
    // The task ends when the sender or a pending request is dropped.
    tokio::spawn(connection);
    Ok(sender)
}
