//! The detour of impaired links: one thread that moves packets from cable to cable in place of the
//! kernel.
//!
//! ```text
//!   sender's cable ─ tap ─▶ packets ─▶ fate ─▶ waiting, by due time ─▶ outlet ─ receiver's cable
//! ```
//!
//! To change the links, callers send the thread a closure, which it runs between two packets, and
//! wait for the result. So the thread shares no state and needs no locks. Without links to carry it
//! has no sockets, holds no packets, and sleeps.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::AsFd;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::time::TimeSpec;

use super::Pair;
use super::fate::Passage;
use super::link::{Link, LinkCounters, Route};
use super::packet::{Frame, OFFLOAD_BYTES};
use super::tap::{Outlet, Tap, close_in_background};
use super::waiting::Waiting;
use crate::network::impairment::Impairment;

/// The largest frame: 64 KiB of IP, and the headers before it.
const FRAME_BYTES_MAX: usize = OFFLOAD_BYTES + 18 + 65_536;
/// Number of frames taken from one tap before the next one.
const FRAMES_AT_ONCE: usize = 16;
/// Number of taps that are read before packets that are due are sent.
const TAPS_AT_ONCE: usize = 64;
/// The niceness of the thread, which only root may lower.
const PRIORITY: i32 = -20;
/// Number of buffers kept for later packets, at most 8 MB.
const SPARE_MAX: usize = 128;

type Errand = Box<dyn FnOnce(&mut Carrier) + Send>;

/// Handle of the detour's thread. Dropping it ends the thread, and discards delayed packets.
#[derive(Debug)]
pub(super) struct Detour {
    /// `None` only while the thread ends.
    errands: Option<Sender<Errand>>,
    /// Writing a byte wakes the thread.
    bell: PipeWriter,
    thread: Option<JoinHandle<()>>,
}

impl Detour {
    /// Starts the thread, which holds the packets of the pairs `held`.
    ///
    /// *Requires*: to be called in the network namespace that holds the cables.
    pub(super) fn start(held: Vec<Pair>) -> io::Result<Self> {
        let (errands, received) = channel();
        let (hears, bell) = io::pipe()?;
        let carrier = Carrier { held, ..Carrier::new()? };
        let work = move || carrier.work(&received, hears);
        let thread = std::thread::Builder::new().name("detour".into()).spawn(work)?;
        Ok(Detour { errands: Some(errands), bell, thread: Some(thread) })
    }

    /// Runs `work` on the thread, and waits for the result.
    pub(super) fn ask<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Carrier) -> T + Send + 'static,
    ) -> T {
        const ALIVE: &str = "the packet forwarding thread runs until its handle is dropped";
        let (reply, answer) = channel();
        let errand: Errand = Box::new(move |carrier| drop(reply.send(work(carrier))));
        self.errands.as_ref().expect(ALIVE).send(errand).expect(ALIVE);
        self.ring();
        answer.recv().expect(ALIVE)
    }

    /// Wakes the thread. Writing fails only if the pipe is full, and then the thread will wake
    /// anyway.
    fn ring(&self) {
        drop((&self.bell).write(&[0]));
    }
}

impl Drop for Detour {
    fn drop(&mut self) {
        self.errands = None;
        self.ring();
        if let Some(thread) = self.thread.take() {
            // If the thread panicked, the panic was already reported.
            drop(thread.join());
        }
    }
}

#[derive(Debug)]
pub(super) struct Carrier {
    began: Instant,
    /// Every link that was ever impaired. Links are never removed, because their totals and their
    /// indices here must stay valid.
    links: Vec<Link>,
    /// Knows which taps have received frames, each by the index of its link. Asking thousands of taps for each
    /// packet would take longer than delivering it.
    taps: Epoll,
    waiting: BinaryHeap<Reverse<Waiting>>,
    /// Pairs whose packets stay in `parked` when they are due.
    held: Vec<Pair>,
    parked: Vec<Waiting>,
    /// Open while there is anything to carry.
    outlet: Option<Outlet>,
    frame: Vec<u8>,
    /// The copies made from the packets of one frame, each with the packet's index in the frame.
    passages: Vec<(usize, Passage)>,
    spare: Vec<Vec<u8>>,
    packets: u64,
    turn: u64,
}

impl Carrier {
    fn new() -> io::Result<Self> {
        Ok(Carrier {
            began: Instant::now(),
            links: Vec::new(),
            taps: Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?,
            waiting: BinaryHeap::new(),
            held: Vec::new(),
            parked: Vec::new(),
            outlet: None,
            frame: Vec::new(),
            passages: Vec::new(),
            spare: Vec::new(),
            packets: 0,
            turn: 0,
        })
    }

    /// Starts to listen for the packets of these pairs, in addition to those before.
    pub(super) fn listen(&mut self, routes: Vec<(Route, Impairment)>) -> io::Result<()> {
        if self.outlet.is_none() && !routes.is_empty() {
            self.outlet = Some(Outlet::open()?);
            self.frame = vec![0; FRAME_BYTES_MAX];
        }
        for (route, impairment) in routes {
            let known = self.links.iter().position(|link| link.route.pair() == route.pair());
            let place = known.unwrap_or_else(|| {
                self.links.push(Link::new(route));
                self.links.len() - 1
            });
            let link = &mut self.links[place];
            if link.tap.is_none() {
                let tap = Tap::open(link.route.from, link.route.to)?;
                self.taps.add(&tap, EpollEvent::new(EpollFlags::EPOLLIN, place as u64))?;
                link.tap = Some(tap);
                self.impair(place, impairment);
            }
        }
        Ok(())
    }

    /// Carries exactly the pairs in `carried` from now on. Delayed packets of cut pairs are
    /// discarded, those of other pairs are delivered when they are due.
    pub(super) fn settle(&mut self, carried: &BTreeMap<Pair, Impairment>, cuts: &[Pair]) {
        let mut closed = Vec::new();
        for place in 0..self.links.len() {
            let pair = self.links[place].route.pair();
            if let Some(impairment) = carried.get(&pair) {
                self.impair(place, *impairment);
                continue;
            }
            self.drain_tap(place);
            if cuts.contains(&pair) {
                self.sever(place);
            }
            self.impair(place, Impairment::default());
            if let Some(tap) = self.links[place].tap.take() {
                // Closing it later would end this too, so an error does no harm.
                let _ = self.taps.delete(&tap);
                closed.push(tap);
            }
        }
        close_in_background(closed);
    }

    /// Holds exactly the packets of `pairs` from now on, and releases all others in order.
    pub(super) fn hold(&mut self, pairs: Vec<Pair>) {
        self.held = pairs;
        self.waiting.extend(self.parked.drain(..).map(Reverse));
        self.send_due();
    }

    pub(super) fn carried(&mut self) -> Vec<(Pair, LinkCounters)> {
        self.links.iter_mut().map(|link| (link.route.pair(), link.carried())).collect()
    }

    fn impair(&mut self, place: usize, impairment: Impairment) {
        let now = self.now();
        let link = &mut self.links[place];
        let Some(horizon) = link.impair(impairment, now) else { return };
        let mut waiting = std::mem::take(&mut self.waiting).into_vec();
        for Reverse(copies) in &mut waiting {
            if copies.link == place && copies.due > horizon && !copies.is_disowned {
                copies.is_disowned = true;
                link.disown(copies.copies);
            }
        }
        self.waiting = waiting.into();
    }

    fn sever(&mut self, place: usize) {
        self.waiting.extend(self.parked.drain(..).map(Reverse));
        let on_link = self.waiting.iter().filter(|Reverse(it)| it.link == place && !it.is_disowned);
        let copies = on_link.map(|Reverse(copies)| copies.copies).sum();
        self.waiting.retain(|Reverse(copies)| copies.link != place);
        self.links[place].sever(copies);
    }

    /// Stops a link's tap, and processes all frames it has already received.
    fn drain_tap(&mut self, place: usize) {
        let Some(tap) = &self.links[place].tap else { return };
        if tap.stop_receiving().is_ok() {
            while self.take_in(place) {}
        }
        // Adds the number of frames that the tap has missed.
        self.links[place].carried();
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    fn work(mut self, errands: &Receiver<Errand>, mut bell: PipeReader) {
        // The default timer slack would wake the thread up to 50 µs late, and busy nodes would keep it from a
        // processor, as they never do with a real network. If these fail, delays are longer.
        let _ = nix::sys::prctl::set_timerslack(1);
        let _ = rustix::process::setpriority_process(None, PRIORITY);
        let mut ready = [EpollEvent::empty(); TAPS_AT_ONCE];
        loop {
            let has_rung = self.wait(&bell);
            let taps = self.taps.wait(&mut ready, EpollTimeout::ZERO).unwrap_or(0);
            for tap in &ready[..taps] {
                let _ = (0..FRAMES_AT_ONCE).all(|_| self.take_in(tap.data() as usize));
            }
            self.send_due();
            if has_rung {
                drop(bell.read(&mut [0; 64]));
                loop {
                    match errands.try_recv() {
                        Ok(errand) => errand(&mut self),
                        Err(TryRecvError::Empty) => break,
                        Err(TryRecvError::Disconnected) => return self.close(),
                    }
                }
            }
            self.rest();
        }
    }

    /// Sleeps until the thread is woken, a packet is due, or a tap has received a frame. Returns
    /// whether the thread was woken.
    fn wait(&self, bell: &PipeReader) -> bool {
        let [bell, taps] = [bell.as_fd(), self.taps.0.as_fd()];
        let mut sources = [bell, taps].map(|source| PollFd::new(source, PollFlags::POLLIN));
        let next = self.waiting.peek().map(|Reverse(copy)| copy.due);
        let timeout = next.map(|due| TimeSpec::from(due.saturating_sub(self.now())));
        match ppoll(&mut sources, timeout, None) {
            Ok(_) => sources[0].any().unwrap_or(true),
            Err(Errno::EINTR) => false,
            Err(error) => panic!("failed to poll open files: {error}"),
        }
    }

    /// Takes a frame from a link's tap, and decides on its packets. Returns whether there was one.
    fn take_in(&mut self, place: usize) -> bool {
        let now = self.now();
        let Carrier { links, waiting, frame, passages, spare, packets, turn, .. } = self;
        let link = &mut links[place];
        // An error means that the cable was removed, so nothing more will arrive.
        let Some(Ok(Some(length))) = link.tap.as_ref().map(|tap| tap.receive(frame)) else {
            return false;
        };
        let Some(frame) = Frame::parse(&frame[..length]) else { return true };
        passages.clear();
        for part in 0..frame.packets() {
            let copies = link.arrive(now, frame.length(part));
            passages.extend(copies.map(|passage| (part, passage)));
        }
        let can_join = frame.can_join();
        let is_shared = |(part, here): &(usize, Passage), (next, there): &(usize, Passage)| {
            can_join && *next == part + 1 && here == there && here.turned.is_none()
        };
        for together in passages.chunk_by(is_shared) {
            let (first, passage) = together[0];
            let end = first + together.len();
            let mut bytes = spare.pop().unwrap_or_default();
            frame.write(first..end, &mut bytes);
            if let Some(bit) = passage.turned {
                bytes[OFFLOAD_BYTES + bit / 8] ^= 1 << (bit % 8);
            }
            *turn += 1;
            waiting.push(Reverse(Waiting {
                due: passage.due,
                turn: *turn,
                first_packet: *packets + first as u64,
                copies: together.len(),
                arrived: now,
                link: place,
                is_corrupt: passage.turned.is_some(),
                is_disowned: false,
                bytes,
            }));
        }
        *packets += frame.packets() as u64;
        true
    }

    fn send_due(&mut self) {
        let now = self.now();
        while let Some(Reverse(next)) = self.waiting.peek()
            && next.due <= now
            && let Some(Reverse(due)) = self.waiting.pop()
        {
            let link = &mut self.links[due.link];
            if self.held.contains(&link.route.pair()) {
                self.parked.push(due);
                continue;
            }
            let outlet = self.outlet.as_ref().expect("the outlet must be open while packets wait");
            match outlet.send(link.route.to.outlet, &due.bytes) {
                _ if due.is_disowned => {}
                Ok(()) => {
                    let delay = self.began.elapsed().saturating_sub(due.arrived);
                    let packets = due.first_packet..due.first_packet + due.copies as u64;
                    link.depart(packets, delay, due.is_corrupt);
                }
                Err(_) => link.overflow(due.copies),
            }
            if self.spare.len() < SPARE_MAX {
                self.spare.push(due.bytes);
            }
        }
    }

    fn close(mut self) {
        close_in_background(self.links.iter_mut().filter_map(|link| link.tap.take()).collect());
        close_in_background(self.outlet.into_iter().collect());
    }

    /// Closes sockets and frees buffers once there is nothing to carry.
    fn rest(&mut self) {
        let is_empty = self.waiting.is_empty() && self.parked.is_empty();
        let is_idle = is_empty && self.links.iter().all(|link| link.tap.is_none());
        if is_idle && let Some(outlet) = self.outlet.take() {
            close_in_background(vec![outlet]);
            self.frame = Vec::new();
            self.spare = Vec::new();
        }
    }
}
