//! The connection of this node to one other: dials it, closes it when the other node is silent, and
//! dials again.
//!
//! A caller passes a request and a callback. The callback gets the answer, or an error that says
//! whether the request may have left this node. It runs on the task that owns the socket, so it
//! must not block. A request is refused at once if there is no connection, or if too many bytes
//! wait to be sent: queueing for a node that does not answer would only waste the caller's time.
//! One whose deadline passes before it is sent is dropped.
//!
//! ```text
//! dial -> greet -> carry (send | read | watch) -> broken -> pause -> dial …
//! ```

mod line;
mod refusals;

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use resp::Address;
use tokio::sync::{Mutex, Notify, oneshot, watch};
use tokio::time::{timeout, timeout_at};

use super::CallError;
use super::backlog::Fill;
use super::frame::{Hello, put_frame};
use super::message::{Answer, Ask, Request};
use super::outbox::{Outbox, State, Urgency};
use super::pending::{Call, Pending, Waiter};
use super::traffic::{Class, answer_bytes};
use super::vetting::Vetting;
use crate::config::Limits;
use line::Line;

/// A background request that waits for room checks this often whether the clients' backlog has cleared.
const ROOM_INTERVAL: Duration = Duration::from_millis(50);
/// The limit of bytes that wait to be sent on one connection; beyond it, requests are refused.
const WAITING_BYTES: usize = 32 << 20;

/// Timeouts and pauses of a link in a cluster of up to 20 nodes. In larger ones, all but `silence` are
/// longer, because each has many links.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Timeout for a dial with its handshake.
    pub dial: Duration,
    /// A connection is closed if an answer is due and nothing was received for this long.
    pub silence: Duration,
    /// A ping is sent if nothing was received for this long.
    pub ping: Duration,
    /// The first and the longest pause between dials; the pause doubles each time.
    pub pause: (Duration, Duration),
}

impl Default for Timing {
    fn default() -> Timing {
        let ms = Duration::from_millis;
        Timing { dial: ms(300), silence: ms(500), ping: ms(150), pause: (ms(10), ms(160)) }
    }
}

/// The connection of this node to one other. Dropping it closes the connection.
pub struct Link {
    outbox: Arc<Outbox<Asked>>,
    /// Held by the background request that is sent next, so that they keep their order.
    next_in_background: Mutex<()>,
    /// Notified when a background request has ended.
    room: Arc<Notify>,
}

/// State shared by callers and the task that owns the socket.
struct Asked {
    pending: Pending,
    /// Whether there is a connection.
    is_connected: bool,
    /// Whether the link was dropped.
    is_closed: bool,
    /// Wakes [`Line::watch`], which sleeps for long while no answer is due.
    watcher: Arc<Notify>,
}

impl Link {
    /// Dials `address`, and dials again whenever the connection breaks, until the link is dropped.
    pub fn dial(hello: Hello, address: SocketAddr, timing: Timing) -> Link {
        let end = watch::Sender::default();
        Link::dial_vetted(
            hello,
            address.into(),
            timing,
            Vetting::new(end, Arc::new(|_, _| false), 1),
        )
    }

    /// [`Link::dial`], with checks by which either node may refuse the data directory of the other.
    pub(super) fn dial_vetted(
        hello: Hello,
        address: Address,
        timing: Timing,
        vetting: Vetting,
    ) -> Link {
        let pending = no_requests(&hello, &vetting);
        let watcher = Arc::default();
        let asked = Asked { pending, is_connected: false, is_closed: false, watcher };
        let outbox = Arc::new(Outbox::new(asked));
        let line = Line { hello, address, timing, vetting, outbox: outbox.clone() };
        tokio::spawn(line.keep());
        Link { outbox, next_in_background: Mutex::default(), room: Arc::default() }
    }

    /// Ends the connection, and dials no more.
    pub(super) fn close(&self) {
        let asked = &mut self.outbox.lock().beside;
        asked.is_closed = true;
        asked.watcher.notify_one();
    }

    /// Whether there is a connection, as far as is known.
    pub fn is_connected(&self) -> bool {
        self.outbox.lock().beside.is_connected
    }

    /// Sends a request, unless its deadline has passed. Calls `waiter` once with the answer or an
    /// error; the error for a timeout may come a little after `deadline`. If this returns an error,
    /// nothing was sent and `waiter` is not called.
    pub fn ask(
        &self,
        ask: Ask,
        haste: Urgency,
        deadline: Instant,
        waiter: Waiter,
    ) -> Result<(), CallError> {
        let class = Class::of(&ask);
        put_ask(&self.outbox, ask, (class, haste), deadline, waiter)
    }

    /// How full the link is for clients' requests of this class; `None` without a connection.
    pub(super) fn fill(&self, class: Class, now: Instant) -> Option<Fill> {
        let asked = &self.outbox.lock().beside;
        asked.is_connected.then(|| asked.pending.traffic.fill(class, now))
    }

    /// [`Link::call`] for work that no client waits for. It first waits until the link has room, and then
    /// for at most `limit`.
    pub(super) async fn call_in_background(
        &self,
        ask: Ask,
        limit: Duration,
    ) -> Result<Answer, CallError> {
        let turn = self.next_in_background.lock().await;
        loop {
            let room = pin!(self.room.notified());
            if self.outbox.lock().beside.pending.traffic.has_background_room(Instant::now()) {
                break;
            }
            timeout(ROOM_INTERVAL, room).await.ok();
        }
        let (sender, answer) = oneshot::channel();
        let room = self.room.clone();
        let waiter = Box::new(move |answer| {
            room.notify_waiters();
            drop(sender.send(answer));
        });
        let deadline = Instant::now() + limit;
        put_ask(&self.outbox, ask, (Class::Background, Urgency::Now), deadline, waiter)?;
        drop(turn);
        receive(answer, deadline).await
    }

    /// Sends a request, and waits for the answer until `deadline`. A refusal is returned as an
    /// error.
    pub async fn call(&self, ask: Ask, deadline: Instant) -> Result<Answer, CallError> {
        let (tell, told) = oneshot::channel();
        self.ask(ask, Urgency::Now, deadline, Box::new(|answer| drop(tell.send(answer))))?;
        receive(told, deadline).await
    }
}

async fn receive(
    answer: oneshot::Receiver<Result<Answer, CallError>>,
    deadline: Instant,
) -> Result<Answer, CallError> {
    match timeout_at(deadline.into(), answer).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(_)) => Err(CallError::Lost),
        Err(_) => Err(CallError::Late),
    }
}

/// The requests of a connection that is opened now.
fn no_requests(hello: &Hello, vetting: &Vetting) -> Pending {
    let deadline_ms = Some(hello.deadline_ms).filter(|it| *it > 0);
    let deadline = Duration::from_millis(deadline_ms.unwrap_or(Limits::default().deadline_ms));
    Pending::new(deadline, vetting.alarm.clone(), Instant::now())
}

impl Drop for Link {
    fn drop(&mut self) {
        self.close();
    }
}

fn put_ask(
    outbox: &Outbox<Asked>,
    ask: Ask,
    (class, urgency): (Class, Urgency),
    deadline: Instant,
    waiter: Waiter,
) -> Result<(), CallError> {
    outbox.put(urgency, |State { frames, beside, .. }| {
        let now = Instant::now();
        if deadline <= now {
            return Err(CallError::Late);
        }
        if !beside.is_connected {
            return Err(CallError::NotConnected);
        }
        if frames.len() >= WAITING_BYTES {
            return Err(CallError::Overloaded);
        }
        let answer_bytes = answer_bytes(&ask);
        let mut request =
            Request { id: beside.pending.next(), ask: Some(ask), ..Request::default() };
        request.is_background = class == Class::Background;
        if class.is_of_client() {
            let millis = |span: Duration| span.as_secs() * 1000 + u64::from(span.subsec_millis());
            request.sent_ms = millis(now - beside.pending.opened);
            // Covers the rounding of both times.
            request.timeout_ms = millis(deadline - now) + 2;
        }
        let queued_bytes = frames.len();
        put_frame(&request, frames).map_err(|error| CallError::Refused(error.to_string()))?;
        if !beside.pending.is_due() {
            beside.watcher.notify_one();
        }
        let frame_bytes = frames.len() - queued_bytes;
        beside.pending.ask(Call { waiter, deadline, class, frame_bytes, answer_bytes }, now);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use crate::peer::frame::HandshakeError;
    use bytes::Bytes;
    use tokio::net::TcpListener;
    use tokio::net::TcpStream;
    use tokio::sync::mpsc;
    use tokio::time::sleep;
    use tokio_util::sync::CancellationToken;

    use super::super::frame::welcome;
    use super::super::message::{Done, ReplicaRead};
    use super::super::{Handler, listen};
    use super::*;
    use crate::peer::frame::Frames;

    /// Refuses each read with the key it asked for, so that answers can be told apart.
    struct Echo;

    impl Handler for Echo {
        fn judge(&self, hello: &Hello) -> Option<String> {
            hello.refusal("demo", "n2", &["n1", "n2"])
        }

        async fn handle(&self, from: &str, ask: Ask) -> Answer {
            match ask {
                Ask::Read(read) => Answer::refused(format!("{from} {:?}", read.key)),
                _ => Answer::Done(Done {}),
            }
        }
    }

    /// Redials soon, and has timeouts that a busy machine does not reach.
    fn quick() -> Timing {
        let ms = Duration::from_millis;
        Timing { dial: ms(10_000), silence: ms(10_000), ping: ms(20), pause: (ms(5), ms(20)) }
    }

    fn soon() -> Instant {
        Instant::now() + Duration::from_secs(10)
    }

    fn read(key: &str) -> Ask {
        Ask::Read(ReplicaRead { key: Bytes::from(key.to_owned()), ..ReplicaRead::default() })
    }

    async fn bind() -> (TcpListener, SocketAddr) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        (listener, address)
    }

    async fn connected(link: &Link) {
        let wait = async {
            while !link.is_connected() {
                sleep(Duration::from_millis(2)).await;
            }
        };
        timeout(Duration::from_secs(10), wait).await.expect("the link connects within 10 s");
    }

    #[tokio::test]
    async fn answers_find_their_asks() {
        let (listener, address) = bind().await;
        tokio::spawn(listen(listener, Arc::new(Echo), CancellationToken::new()));
        let link = Link::dial(Hello::new("demo", "n1", "n2"), address, quick());
        connected(&link).await;
        let keys: Vec<String> = (0..100).map(|i| format!("k{i}")).collect();
        let calls = keys.iter().map(|key| link.call(read(key), soon()));
        let answers = futures_util::future::join_all(calls).await;
        for (key, answer) in keys.iter().zip(answers) {
            assert_eq!(answer, Err(CallError::Refused(format!("n1 b\"{key}\""))));
        }
    }

    #[tokio::test]
    async fn a_link_that_is_closed_while_it_dials_sends_no_greeting() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let hello = Hello::new("demo", "n1", "n2");
        let link = Arc::new(std::sync::OnceLock::<Link>::new());
        let mut vetting = Vetting::new(watch::Sender::default(), Arc::new(|_, _| false), 1);
        let dialling = Arc::downgrade(&link);
        vetting.introduce = Arc::new(move |_, listed| {
            dialling.upgrade().unwrap().get().unwrap().close();
            vec![listed]
        });
        let address = listener.local_addr().unwrap().into();
        link.get_or_init(|| Link::dial_vetted(hello, address, quick(), vetting));
        let (mut stream, _) = TcpListener::from_std(listener).unwrap().accept().await.unwrap();
        assert_eq!(tokio::io::AsyncReadExt::read(&mut stream, &mut [0; 64]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn a_stall_of_this_node_does_not_close_the_connection() {
        let (listener, address) = bind().await;
        tokio::spawn(listen(listener, Arc::new(Echo), CancellationToken::new()));
        let timing = Timing { silence: Duration::from_secs(1), ..quick() };
        let link = Link::dial(Hello::new("demo", "n1", "n2"), address, timing);
        connected(&link).await;
        let (sender, answer) = oneshot::channel();
        let waiter = Box::new(|answer| drop(sender.send(answer)));
        link.ask(read("k"), Urgency::Now, soon(), waiter).unwrap();
        // Blocks the only thread of the runtime.
        std::thread::sleep(timing.silence);
        assert_eq!(answer.await.unwrap(), Err(CallError::Refused("n1 b\"k\"".into())));
    }

    #[tokio::test]
    async fn a_waiter_that_panics_takes_nobody_with_it() {
        let (listener, address) = bind().await;
        tokio::spawn(listen(listener, Arc::new(Echo), CancellationToken::new()));
        let link = Link::dial(Hello::new("demo", "n1", "n2"), address, quick());
        connected(&link).await;
        link.ask(read("a"), Urgency::Now, soon(), Box::new(|_| panic!("a planted panic"))).unwrap();
        let answer = link.call(read("k"), soon()).await;
        assert_eq!(answer, Err(CallError::Refused("n1 b\"k\"".into())));
    }

    #[tokio::test]
    async fn with_nobody_there_an_ask_is_refused_unsent() {
        let (listener, address) = bind().await;
        drop(listener);
        let link = Link::dial(Hello::new("demo", "n1", "n2"), address, quick());
        let error = link.call(read("k"), soon()).await.expect_err("no node listens");
        assert_eq!(error, CallError::NotConnected);
        assert!(error.is_unsent());
    }

    /// The listener's part of the handshake with a member.
    async fn admit(
        stream: TcpStream,
        judge: impl FnOnce(&Hello) -> Option<String>,
    ) -> Result<(Frames, String), HandshakeError> {
        let join = async |_: &Hello| unreachable!("the dialler is a member");
        Ok(welcome(stream, 0, judge, join).await?.expect("the dialler is a member"))
    }

    #[tokio::test]
    async fn a_node_of_another_cluster_is_never_connected() {
        let (listener, address) = bind().await;
        let hello = Hello::new("other", "n1", "n2");
        let (told, mut heard) = mpsc::channel(1);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let judged = admit(stream, |hello| Echo.judge(hello)).await;
                let _ = told.send(judged.map(|(_, from)| from).map_err(|e| e.to_string())).await;
            }
        });
        let link = Link::dial(hello, address, quick());
        for _ in 0..2 {
            let judged = timeout(Duration::from_secs(10), heard.recv()).await.unwrap().unwrap();
            assert_eq!(judged, Err("refused: this is cluster `demo`, not `other`".into()));
            assert!(!link.is_connected());
        }
    }

    #[tokio::test]
    async fn a_silent_connection_is_cut_and_dialled_anew() {
        let (listener, address) = bind().await;
        let timing = Timing { silence: Duration::from_millis(100), ..quick() };
        let link = Link::dial(Hello::new("demo", "n1", "n2"), address, timing);
        // A stall of the machine can close any connection, so calls are repeated.
        let call_until = async |expected: CallError| {
            let deadline = soon();
            while link.call(read("k"), soon()).await != Err(expected.clone()) {
                assert!(Instant::now() < deadline, "no call has ended with {expected:?}");
                connected(&link).await;
            }
        };
        let stay_silent = async {
            let mut connections = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                connections.push(admit(stream, |_| None).await);
            }
        };
        tokio::select! {
            () = call_until(CallError::Lost) => {}
            () = stay_silent => panic!("failed to accept"),
        }
        tokio::spawn(listen(listener, Arc::new(Echo), CancellationToken::new()));
        call_until(CallError::Refused("n1 b\"k\"".into())).await;
    }
}
