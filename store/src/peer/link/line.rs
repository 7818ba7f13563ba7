//! The task that owns the socket of a link: it dials, sends, reads the answers, and watches for silence.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use engine::shield::catch_panic;
use prost::Message;
use resp::{Address, Stream};
use socket2::SockRef;
use tokio::io::{AsyncReadExt, ReadHalf};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::codec::{Decoder, Framed, FramedParts};

use super::{Asked, Timing, no_requests, put_ask};
use crate::bug::Bug;
use crate::incoming::make_room;
use crate::mark::Mark;
use crate::peer::CallError;
use crate::peer::frame::{FrameCodec, HandshakeError, Hello, greet_on};
use crate::peer::message::{Answer, Ask, Ping, Response};
use crate::peer::outbox::{Outbox, State, Urgency};
use crate::peer::traffic::Class;
use crate::peer::vetting::Vetting;

/// The kernel takes no more bytes than these that it cannot send yet, because it would send them however late.
const KERNEL_UNSENT_BYTES: u32 = 256 << 10;
/// For each so many other nodes, a node takes more time to check a connection and to dial again. Otherwise 50 idle
/// nodes would send each other 30,000 messages a second, and diallers in a hurry could keep them all busy.
const FEW_NODES: usize = 10;
/// How many times slower it gets, at most: the other node drops a connection after seconds of silence.
const SLOWER_MAX: usize = 10;
/// The longest timeout for a dial in a large cluster.
const DIAL_MAX: Duration = Duration::from_secs(2);

/// The state of the task that owns the socket.
pub(super) struct Line {
    pub(super) hello: Hello,
    pub(super) address: Address,
    pub(super) timing: Timing,
    pub(super) vetting: Vetting,
    pub(super) outbox: Arc<Outbox<Asked>>,
}

impl Line {
    pub(super) async fn keep(self) {
        let mut pause = self.timing().pause.0;
        let mut told = String::new();
        let (mut duplicates, mut failures) = (0, 0);
        while !self.is_closed() {
            let reconnect = self.vetting.reconnect.subscribe();
            let opened = self.open(failures).await;
            failures = if opened.is_ok() { 0 } else { failures + 1 };
            self.end_if_duplicate(opened.as_ref().err(), &mut duplicates);
            self.vetting.record_handshake(&self.hello.to, opened.as_ref().err());
            match opened {
                Ok(frames) => {
                    tracing::debug!(peer = self.hello.to, "connected");
                    told.clear();
                    pause = self.timing().pause.0;
                    let end = self.carry(frames, reconnect).await;
                    Mark::PeerDisconnected.hit();
                    tracing::debug!(peer = self.hello.to, "disconnected: {end}");
                    if Bug::SuspectedForever.is_planted() {
                        return;
                    }
                }
                Err(error) => self.tell(&error, &mut told),
            }
            sleep(pause).await;
            pause = (pause * 2).min(self.timing().pause.1);
        }
    }

    /// The timing for the present number of nodes.
    fn timing(&self) -> Timing {
        let Timing { dial, silence, ping, pause } = self.timing;
        let slower = (self.vetting.others() / FEW_NODES).clamp(1, SLOWER_MAX) as u32;
        let pause = (pause.0 * slower, pause.1 * slower);
        Timing { dial: (dial * slower).min(DIAL_MAX), silence, ping: ping * slower, pause }
    }

    fn is_closed(&self) -> bool {
        self.outbox.lock().beside.is_closed
    }

    async fn open(&self, failures: usize) -> Result<Framed<Stream, FrameCodec>, HandshakeError> {
        // Outside the timeout, which a slow name server would always exceed.
        let resolved = self.address.resolve().await?;
        let transport = &self.vetting.transport;
        let opened = timeout(self.timing().dial * transport.timeout_factor(), async {
            let mut hello = Hello { epoch: self.vetting.epoch(), ..self.hello.clone() };
            let known = (self.vetting.introduce)(&mut hello, self.address.socket);
            let addresses = if self.address.host.is_some() { resolved } else { known };
            let stream = TcpStream::connect(addresses[failures % addresses.len()]).await?;
            // Not every kernel has the option, and the link works without it.
            SockRef::from(&stream).set_tcp_notsent_lowat(KERNEL_UNSENT_BYTES).ok();
            let stream = transport.connect(stream, &hello.to).await?;
            // The other node would take the greeting as proof that this one still runs.
            if self.is_closed() {
                return Err(std::io::Error::from(ErrorKind::ConnectionAborted).into());
            }
            let check = |welcome: &_| (self.vetting.check_welcome)(&hello.to, welcome);
            let (frames, born) = greet_on(stream, &hello, check).await?;
            let is_outdated = (self.vetting.is_outdated)(&self.hello.to, born);
            if is_outdated { Err(HandshakeError::Outdated) } else { Ok(frames) }
        });
        opened.await.unwrap_or_else(|_| Err(std::io::Error::from(ErrorKind::TimedOut).into()))
    }

    async fn carry(
        &self,
        frames: Framed<Stream, FrameCodec>,
        mut reconnect: watch::Receiver<()>,
    ) -> String {
        let FramedParts { io: socket, codec, read_buf, .. } = frames.into_parts();
        let (reader, writer) = tokio::io::split(socket);
        {
            let state = &mut *self.outbox.lock();
            state.beside.pending = no_requests(&self.hello, &self.vetting);
            state.beside.is_connected = true;
        }
        let take = |State { frames, beside, .. }: &mut State<Asked>, packet: &mut BytesMut| {
            beside.pending.take_packet(frames, packet);
        };
        let end = tokio::select! {
            error = self.outbox.send(writer, take) => Err(error.into()),
            end = self.read(reader, codec, read_buf) => end,
            end = self.watch() => Ok(end),
            _ = reconnect.changed() => Ok("the handshake is outdated"),
        };
        let lost = {
            let state = &mut *self.outbox.lock();
            state.frames = BytesMut::new();
            state.beside.is_connected = false;
            let lost = state.beside.pending.lose();
            state.beside.pending = no_requests(&self.hello, &self.vetting);
            lost
        };
        for (waiter, why) in lost {
            catch_panic(|| waiter(Err(why)));
        }
        end.map_or_else(|error: HandshakeError| error.to_string(), str::to_owned)
    }

    async fn read(
        &self,
        mut socket: ReadHalf<Stream>,
        mut codec: FrameCodec,
        mut come: BytesMut,
    ) -> Result<&'static str, HandshakeError> {
        loop {
            // The clock is read once for all frames that arrived together.
            let now = Instant::now();
            while let Some(frame) = codec.decode(&mut come)? {
                let response = Response::decode(frame.freeze())?;
                let waiter = self.outbox.lock().beside.pending.answer(response.id, now);
                // Called without the lock, because the callback may send another request.
                if let Some(waiter) = waiter {
                    let answer = match response.answer {
                        Some(Answer::Refused(refused)) => Err(CallError::Refused(refused.error)),
                        answer => answer.ok_or(CallError::Confused),
                    };
                    catch_panic(|| waiter(answer));
                }
            }
            make_room(&mut come);
            if socket.read_buf(&mut come).await? == 0 {
                return Ok("the other side closed the connection");
            }
        }
    }

    /// Returns the reason to close the connection: the other node was silent for too long, or the
    /// link was dropped. Sends pings after some silence, and ends requests whose deadline has
    /// passed.
    async fn watch(&self) -> &'static str {
        let watcher = self.outbox.lock().beside.watcher.clone();
        let mut pinged = Instant::now();
        let mut wake_at = pinged;
        loop {
            let Timing { silence, ping, .. } = self.timing();
            let now = Instant::now();
            let (late, is_due, quiet) = {
                let Asked { pending, is_closed, .. } = &mut self.outbox.lock().beside;
                if *is_closed {
                    return "closed";
                }
                // While this node did not run, it could neither send requests nor read answers.
                let stall = now.saturating_duration_since(wake_at);
                if stall >= silence / 5 {
                    pending.discount(stall, now);
                }
                if pending.silent(now) >= silence {
                    return "silent";
                }
                (pending.expire(now), pending.is_due(), pending.quiet(now))
            };
            for waiter in late {
                catch_panic(|| waiter(Err(CallError::Late)));
            }
            if quiet >= ping && now - pinged >= ping {
                pinged = now;
                // A ping is refused only if many bytes wait to be sent, whose answers serve the
                // same purpose.
                let ask = Ask::Ping(Ping {});
                let priority = (Class::Control, Urgency::Now);
                let _ = put_ask(&self.outbox, ask, priority, now + silence, Box::new(drop));
            }
            let moment = ping.min(silence / 25);
            if is_due {
                wake_at = now + moment;
                sleep(moment).await;
            } else {
                // Many links are idle in a large cluster, and this takes most of their time.
                let rest = ping.saturating_sub(quiet).max(moment);
                wake_at = now + rest;
                let _ = timeout(rest, watcher.notified()).await;
            }
        }
    }
}
