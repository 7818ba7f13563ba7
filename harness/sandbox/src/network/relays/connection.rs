//! One relayed connection between two nodes, with a gate for each direction.
//!
//! ```text
//! dialler ═══▶ door ── under way ── gate (a, b) ──▶ b
//!         ◀── gate (b, a) ── under way ─────────────
//! ```
//!
//! Data that reaches a closed gate waits there, and later data waits in the socket buffers, as with
//! TCP whose packets are dropped. When the gate opens, everything continues in order. The end of a
//! connection is treated like data: while the gate is closed, the other side does not learn that
//! the connection was closed or the node died.
//!
//! On an impaired link each chunk is delayed until it is due. Many chunks can be delayed at the
//! same time.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest, Ready};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::mpsc::{self, Receiver, Sender};
use tokio::time::timeout;

use super::Links;
use super::bad_links::Passage;
use super::gates::Pair;

/// Number of bytes that are read, and so held back, at once.
const CHUNK_BYTES: usize = 16 << 10;
/// Largest number of delayed chunks in each direction. Further data waits in the socket buffers.
const UNDER_WAY: usize = 256;
/// Interval at which a connection without an answer is checked for whether its opener has given up.
const GLANCE: Duration = Duration::from_millis(50);

/// Relays a connection to the node at `target` in both directions, until both sides have closed it.
pub(super) async fn carry(
    mut dialler: TcpStream,
    target: SocketAddr,
    link: Pair,
    links: Arc<Links>,
) {
    if !may_begin(&dialler, link, &links).await {
        return;
    }
    if let Ok(mut target) = TcpStream::connect(target).await {
        // Data is forwarded immediately, because nodes already send related data in one write.
        let _ = (dialler.set_nodelay(true), target.set_nodelay(true));
        let ((from_dialler, to_dialler), (from_target, to_target)) =
            (dialler.split(), target.split());
        tokio::join!(
            Way { link, links: &links }.carry(from_dialler, to_target),
            Way { link: link.back(), links: &links }.carry(from_target, to_dialler),
        );
    } else {
        // A refused connection is reported by closing this one, but only through an open gate.
        Way { link: link.back(), links: &links }.hold().await;
    }
}

/// Waits until a handshake could succeed, which needs both directions. Returns false if the opener
/// gave up first, as if the connection had never existed.
async fn may_begin(dialler: &TcpStream, link: Pair, Links { gates, .. }: &Links) -> bool {
    let is_shut = |link: &Pair| gates.is_shut(*link);
    while let Some(shut) = [link, link.back()].into_iter().find(is_shut) {
        gates.count(shut);
        while timeout(GLANCE, gates.opened(shut)).await.is_err() {
            if has_hung_up(dialler).await {
                return false;
            }
        }
    }
    !has_hung_up(dialler).await
}

async fn has_hung_up(dialler: &TcpStream) -> bool {
    // The readiness of a socket is as old as the runtime's last poll, so this yields to let it poll
    // again.
    tokio::task::yield_now().await;
    // A new connection is always writable, so this does not wait.
    let ready = dialler.ready(Interest::READABLE | Interest::WRITABLE).await;
    ready.is_ok_and(Ready::is_read_closed)
}

/// One direction of a connection.
#[derive(Clone, Copy)]
struct Way<'a> {
    link: Pair,
    links: &'a Links,
}

/// Bytes on their way, with the delay of an impaired link.
type Chunk = (Vec<u8>, Option<Passage>);

impl Way<'_> {
    /// Forwards data until `from` is closed, and then closes `to`. If `to` is gone, that is noticed
    /// by the task that reads from it, which then ends the connection.
    async fn carry(self, from: ReadHalf<'_>, to: WriteHalf<'_>) {
        let (under_way, arriving) = mpsc::channel(UNDER_WAY);
        let take = async {
            self.take(from, under_way).await;
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = take => {}
            () = self.deliver(arriving, to) => {}
        }
    }

    async fn take(self, mut from: ReadHalf<'_>, under_way: Sender<Chunk>) {
        let mut bytes = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut bytes).await {
            let passage = self.links.bad.enter(self.link, length);
            // Sending fails only if the connection is about to end anyway.
            let _ = under_way.send((bytes[..length].to_vec(), passage)).await;
        }
    }

    /// Delivers the data read by `take`, and finally closes the connection.
    async fn deliver(self, mut arriving: Receiver<Chunk>, mut to: WriteHalf<'_>) {
        while let Some((bytes, passage)) = arriving.recv().await {
            if let Some(passage) = passage {
                self.links.bad.wait(self.link, passage).await;
            }
            if self.send(&bytes, &to).await.is_err() {
                return;
            }
            if let Some(passage) = passage {
                self.links.bad.leave(self.link, passage);
            }
        }
        self.hold().await;
        let _already_gone = to.shutdown().await;
    }

    async fn send(self, mut bytes: &[u8], to: &WriteHalf<'_>) -> io::Result<()> {
        while !bytes.is_empty() {
            to.writable().await?;
            match self.links.gates.pass(self.link, || to.try_write(bytes)) {
                None => self.hold().await,
                Some(Ok(sent)) => bytes = &bytes[sent..],
                Some(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => {}
                Some(Err(error)) => return Err(error),
            }
        }
        Ok(())
    }

    /// Waits until the link is open, and counts it as holding something back if it was cut.
    async fn hold(self) {
        let gates = &self.links.gates;
        if gates.is_shut(self.link) {
            gates.count(self.link);
            gates.opened(self.link).await;
        }
    }
}
