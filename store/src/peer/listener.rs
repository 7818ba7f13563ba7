//! Serves requests of other nodes, on the connections they opened.
//!
//! Requests are begun in the order of their arrival, by the task that reads them. Reads are
//! answered there; writes that arrived together are queued in the engine together, and committed at
//! once. A request that must wait for more continues in its own task, so that it does not delay the
//! ping behind it. The number of requests in progress on a connection is limited; beyond it nothing
//! more is read, which slows the sender down (backpressure). A connection without any message for a
//! while is closed: its dialler sends pings, so it must have abandoned the connection long ago. A
//! connection is also closed when its dialler has opened another.
//!
//! A replaced connection is no longer read, because frames that waited in it during an outage must not be
//! applied after later ones. The cost is that a process that connects under another node's name interrupts that
//! node until it reconnects.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use futures_util::FutureExt;
use prost::Message;
use resp::Stream;
use tokio::io::{AsyncReadExt, ReadHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::codec::{Decoder, FramedParts};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::Transport;
use super::arrivals::Arrivals;
use super::frame::{FrameCodec, HandshakeError, Hello, put_frame, welcome_on};
use super::message::{Answer, Ask, Request, Response, TOO_OLD};
use super::outbox::{Outbox, State, Urgency};
use super::turn::Turns;
use crate::bug::Bug;
use crate::cluster::origin::Credentials;
use crate::incoming::make_room;
use crate::net::{Lobby, Ticket};
use crate::peer::grace::Entered;
use crate::turn::yield_to_ready_tasks;

/// The limit of concurrent requests on one connection.
const UNDER_WAY: usize = 1024;
/// The maximum number of requests that are begun together.
const TOGETHER: usize = 64;
/// The number of connections that may be in the handshake.
const HANDSHAKES: usize = 64;
/// Timeout for the handshake, including TLS.
const HELLO: Duration = Duration::from_secs(2);
/// Timeout without any message. A dialler pings more than once in two seconds, so after this long it must
/// be gone.
const ABANDONED: Duration = Duration::from_secs(5);
/// The answer to a request that is not executed, because its sender no longer waits.
const TOO_LATE: &str = "OVERLOADED the deadline passed while the request waited; nothing was done";

/// Handles the requests of other nodes.
pub trait Handler: Send + Sync + 'static {
    /// The reason to refuse this dialler; `None` if it is accepted.
    fn judge(&self, hello: &Hello) -> Option<String>;
    /// The number of the start that created this node's data directory; 0 if unknown.
    fn born(&self) -> u64 {
        0
    }
    /// What this node tells the dialler of its data directory.
    fn credentials(&self, _hello: &Hello) -> Option<Credentials> {
        None
    }
    /// Lets a node join the cluster. Returns the map with it, as YAML, or the reason to refuse.
    fn join(&self, _hello: &Hello) -> impl Future<Output = Result<String, String>> + Send {
        async { Err("nodes cannot join here".to_owned()) }
    }
    /// Whether the node `from`, which was accepted, is still a member.
    fn serves(&self, _from: &str) -> bool {
        true
    }
    /// Answers a request of the node `from`.
    fn handle(&self, from: &str, ask: Ask) -> impl Future<Output = Answer> + Send;
    /// Called with requests that arrived together, before they are begun, to prefetch their keys.
    fn expect(&self, _: &[Request]) {}
    /// Begins a request that needs no task of its own; returns any other unchanged.
    fn begin(&self, ask: Ask, asker: Asker) -> Option<(Ask, Asker)> {
        Some((ask, asker))
    }
    /// Delays grace periods until a request is answered that needs its own task: such a request is
    /// executed late, after those that its node sent behind it.
    fn enter(&self, _: &Ask) -> Option<Entered> {
        None
    }
    /// Commits the writes of requests that were begun together.
    fn lead(&self) {}
}

/// A request's answer channel, with its permit from the limit of concurrent requests.
pub struct Asker {
    id: u64,
    answers: Arc<Answers>,
    place: OwnedSemaphorePermit,
}

/// Answers to be sent, with permits that are returned when the answers have been sent, so that
/// their number is limited too.
type Answers = Outbox<Option<OwnedSemaphorePermit>>;

impl Asker {
    /// Sends the answer. If the connection is gone, the answer is dropped; the asking node notices
    /// the loss itself.
    pub fn tell(self, answer: Answer) {
        let Asker { id, answers, place } = self;
        answers.put(Urgency::Now, |State { frames, beside: places, .. }| {
            let response = Response { id, answer: Some(answer) };
            if let Err(error) = put_frame(&response, frames) {
                let answer = Some(Answer::refused(format!("ERR {error}")));
                put_frame(&Response { id, answer }, frames)
                    .expect("a refusal is short enough for a frame");
            }
            match places {
                Some(places) => places.merge(place),
                None => *places = Some(place),
            }
        });
    }
}

/// Accepts connections of other nodes until `shutdown`. Then closes those still open, and finishes
/// the requests in progress.
pub async fn listen<H: Handler>(
    listener: TcpListener,
    handler: Arc<H>,
    shutdown: CancellationToken,
) {
    let reconnect = watch::Sender::default();
    listen_with(Transport::default(), reconnect, Arc::default(), listener, handler, shutdown).await;
}

/// [`listen`] with mutual TLS, if `transport` has it. A change of `reconnect` closes all connections.
pub(crate) async fn listen_with<H: Handler>(
    transport: Transport,
    reconnect: watch::Sender<()>,
    turns: Arc<Turns>,
    listener: TcpListener,
    handler: Arc<H>,
    shutdown: CancellationToken,
) {
    let lobby = Lobby::new(HANDSHAKES, HELLO);
    let mut connections = JoinSet::new();
    let asks = TaskTracker::new();
    loop {
        let stream = tokio::select! {
            () = shutdown.cancelled() => break,
            Some(_) = connections.join_next() => continue,
            accepted = listener.accept() => accepted,
        };
        match stream {
            Ok((stream, source)) => {
                let (ticket, transport) = (lobby.enter(source.ip()), transport.clone());
                let served = serve(
                    stream,
                    ticket,
                    transport,
                    reconnect.subscribe(),
                    handler.clone(),
                    asks.clone(),
                    turns.clone(),
                );
                connections.spawn(async move {
                    if let Err(error) = served.await {
                        tracing::debug!(%source, "a node's connection ended: {error}");
                    }
                });
            }
            // The process has probably run out of file descriptors; retry after some have been
            // closed.
            Err(error) => {
                tracing::warn!("failed to accept a node's connection: {error}");
                if Bug::AcceptErrorIsFinal.is_planted() {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    }
    drop(listener);
    connections.shutdown().await;
    asks.close();
    asks.wait().await;
}

async fn serve<H: Handler>(
    stream: TcpStream,
    ticket: Ticket,
    transport: Transport,
    mut reconnect: watch::Receiver<()>,
    handler: Arc<H>,
    asks: TaskTracker,
    turns: Arc<Turns>,
) -> Result<(), HandshakeError> {
    let stream = ticket.limit(Box::pin(transport.accept(stream))).await??;
    let certificate = stream.certificate();
    // Comes before the handler, which acts on a handshake even if it refuses it.
    let authenticate = |hello: &Hello| transport.authenticate(certificate.as_ref(), &hello.from);
    let judge = |hello: &Hello| authenticate(hello).err().or_else(|| handler.judge(hello));
    let credentials =
        |hello: &Hello| authenticate(hello).ok().and_then(|()| handler.credentials(hello));
    let join = async |hello: &Hello| {
        authenticate(hello)?;
        handler.join(hello).await
    };
    let greeted = ticket
        .limit(Box::pin(welcome_on(stream, handler.born(), credentials, judge, join)))
        .await??;
    drop(ticket);
    let Some((frames, from)) = greeted else { return Ok(()) };
    let from = from.into();
    let turn = turns.take(&from).await;
    let FramedParts { io: socket, codec, read_buf, .. } = frames.into_parts();
    let (reader, writer) = tokio::io::split(socket);
    let answers = Arc::new(Answers::new(None));
    let incoming =
        Incoming { socket: reader, codec, come: read_buf, arrivals: Arrivals::default() };
    // Whether the dialler has sent anything since the last check.
    let is_heard = AtomicBool::new(true);
    let end = tokio::select! {
        error = answers.send(writer, |state, leaving| state.take_all(leaving).take()) => Err(error.into()),
        end = read(incoming, &is_heard, handler.clone(), from, answers.clone(), asks) => end,
        () = abandoned(&is_heard) => Ok(()),
        () = turn.over() => Ok(()),
        _ = reconnect.changed() => Ok(()),
    };
    // Commits writes that were begun before the connection ended.
    handler.lead();
    end
}

/// Returns when the dialler was silent for too long.
async fn abandoned(is_heard: &AtomicBool) {
    while is_heard.swap(false, Relaxed) {
        sleep(ABANDONED).await;
    }
}

/// The receiving side of a connection.
struct Incoming {
    socket: ReadHalf<Stream>,
    codec: FrameCodec,
    come: BytesMut,
    arrivals: Arrivals,
}

impl Incoming {
    /// Decodes the requests that have arrived, up to the number that may be begun together.
    fn take_here(&mut self, together: &mut Vec<Request>) -> Result<(), HandshakeError> {
        while together.len() < TOGETHER
            && let Some(frame) = self.codec.decode(&mut self.come)?
        {
            together.push(Request::decode(frame.freeze())?);
        }
        Ok(())
    }

    /// Waits for more data; returns false at the end of the connection.
    async fn more(&mut self) -> std::io::Result<bool> {
        make_room(&mut self.come);
        let mut read = pin!(self.socket.read_buf(&mut self.come));
        if let Some(bytes) = read.as_mut().now_or_never() {
            return Ok(bytes? > 0);
        }
        self.arrivals.idle();
        Ok(read.await? > 0)
    }
}

async fn read<H: Handler>(
    mut incoming: Incoming,
    is_heard: &AtomicBool,
    handler: Arc<H>,
    from: Arc<str>,
    answers: Arc<Answers>,
    asks: TaskTracker,
) -> Result<(), HandshakeError> {
    let places = Arc::new(Semaphore::new(UNDER_WAY));
    let (mut together, mut has_begun) = (Vec::new(), false);
    loop {
        incoming.take_here(&mut together)?;
        if together.is_empty() {
            if std::mem::take(&mut has_begun) {
                // Yields first, so that other tasks can add their writes to the same commit.
                yield_to_ready_tasks().await;
                handler.lead();
            }
            if !incoming.more().await? {
                return Ok(());
            }
            is_heard.store(true, Relaxed);
            continue;
        }
        if !handler.serves(&from) {
            return Err(HandshakeError::Closed);
        }
        handler.expect(&together);
        let mut now = Instant::now();
        for request in together.drain(..) {
            let must_wait = places.available_permits() == 0;
            if must_wait {
                // All permits may belong to writes for which no commit has been started.
                handler.lead();
            }
            let place =
                places.clone().acquire_owned().await.expect("the semaphore is never closed");
            if must_wait {
                now = Instant::now();
            }
            let asker = Asker { id: request.id, answers: answers.clone(), place };
            let is_late = incoming.arrivals.is_late(&request, now);
            match request.ask {
                _ if is_late => asker.tell(Answer::refused(TOO_LATE)),
                Some(Ask::Ping(_)) => asker.tell(Answer::Done(super::message::Done {})),
                None => {
                    asker.tell(Answer::refused(TOO_OLD));
                }
                Some(ask) => match handler.begin(ask, asker) {
                    None => has_begun = true,
                    Some((ask, asker)) => go_on(&handler, &asks, &from, ask, asker),
                },
            }
        }
    }
}

/// Answers a request in its own task.
fn go_on<H: Handler>(
    handler: &Arc<H>,
    asks: &TaskTracker,
    from: &Arc<str>,
    ask: Ask,
    asker: Asker,
) {
    let (handler, from) = (handler.clone(), from.clone());
    let under_way = handler.enter(&ask);
    asks.spawn(async move {
        asker.tell(handler.handle(&from, ask).await);
        drop(under_way);
    });
}

#[cfg(test)]
mod tests {
    use std::sync::{Mutex, PoisonError};

    use futures_util::{SinkExt, StreamExt};

    use super::super::frame::greet;
    use super::super::message::{Done, Ping, ReplicaRead};
    use super::*;

    /// Answers reads only when `lead` is called, like an engine that queues writes.
    #[derive(Default)]
    struct Led {
        waiting: Mutex<Vec<Asker>>,
    }

    impl Handler for Led {
        fn judge(&self, _: &Hello) -> Option<String> {
            None
        }

        async fn handle(&self, _: &str, _: Ask) -> Answer {
            Answer::Done(Done {})
        }

        fn begin(&self, _: Ask, asker: Asker) -> Option<(Ask, Asker)> {
            self.waiting.lock().unwrap_or_else(PoisonError::into_inner).push(asker);
            None
        }

        fn lead(&self) {
            let waiting = std::mem::take(&mut *self.waiting.lock().unwrap());
            for asker in waiting {
                asker.tell(Answer::Done(Done {}));
            }
        }
    }

    #[tokio::test]
    async fn more_asks_than_have_a_place_are_all_answered_in_their_order() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(listen(listener, Arc::new(Led::default()), CancellationToken::new()));
        let stream = TcpStream::connect(address).await.unwrap();
        let (mut frames, _) = greet(stream, &Hello::new("demo", "n1", "n2")).await.unwrap();
        // Sent in one write, so that they arrive together.
        frames.set_backpressure_boundary(1 << 20);
        let count = 2 * UNDER_WAY as u64 + TOGETHER as u64 / 2;
        for id in 0..count {
            let read = ReplicaRead { key: "k".into(), ..ReplicaRead::default() };
            let ask = if id % 100 == 99 { Ask::Ping(Ping {}) } else { Ask::Read(read) };
            let request = Request { id, ask: Some(ask), ..Request::default() };
            frames.feed(request).await.unwrap();
        }
        SinkExt::<Request>::flush(&mut frames).await.unwrap();
        let mut answered = Vec::new();
        let deadline = Duration::from_secs(20);
        while answered.len() < count as usize {
            let next = tokio::time::timeout(deadline, frames.next()).await;
            let next =
                next.unwrap_or_else(|_| panic!("only {} of {count} answers", answered.len()));
            answered.push(Response::decode(next.unwrap().unwrap().freeze()).unwrap().id);
        }
        let reads: Vec<u64> = answered.iter().copied().filter(|id| id % 100 != 99).collect();
        assert!(reads.is_sorted(), "reads are answered in the order in which they came");
        answered.sort_unstable();
        assert_eq!(answered, (0..count).collect::<Vec<_>>());
    }
}
