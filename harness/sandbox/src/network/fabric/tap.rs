//! Packet sockets that receive what a node sends, and send packets to a node's cable.
//!
//! A tap is attached to the bridge's end of a cable, and receives a frame before the bridge does,
//! whatever the filter does with the frame later. It only copies: if packets are to be delivered
//! another way, the filter must drop the originals. A socket filter in the kernel selects the
//! packets of the pair, so that no others are copied.
//!
//! Closing such a socket takes the kernel about 10 ms, because it waits until all processors have
//! finished their current frames. [`close_in_background`] closes sockets in the background.
//!
//! Source: packet(7); linux/filter.h.

use std::io;
use std::mem::size_of;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::libc::{self, c_int, sock_filter, sockaddr_ll, socklen_t};
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockType, recv, setsockopt, socket, sockopt,
};

use super::cable::{Attachment, Mac};
use crate::network::nftables::Port;

/// Receive buffer of a tap, for a reader that is late. Without privileges the kernel grants less.
const BUFFER_BYTES: usize = 16 << 20;
const CLOSERS_MAX: usize = 16;

/// Receives the packets of one directed pair.
#[derive(Debug)]
pub(super) struct Tap(OwnedFd);

impl Tap {
    /// Listens for the packets that the bridge would pass from one to the other.
    pub(super) fn open(from: Attachment, to: Attachment) -> io::Result<Self> {
        let tap = Tap::unbound()?;
        set(&tap.0, libc::SOL_PACKET, libc::PACKET_VNET_HDR, &1)?;
        // The frames of clients leave their interface, and those of a node arrive at its cable.
        let ignores_outgoing = c_int::from(from.port != Port::LOCAL);
        set(&tap.0, libc::SOL_PACKET, libc::PACKET_IGNORE_OUTGOING, &ignores_outgoing)?;
        tap.filter(&mut only(from.mac, to.mac))?;
        // The socket receives nothing before it is bound, so that the filter applies from the first
        // packet on.
        bind(&tap.0, from.tap)?;
        Ok(tap)
    }

    /// Listens to all frames on a cable, in both directions. They have timestamps, and no offload header.
    pub(super) fn open_unfiltered(cable: u32) -> io::Result<Self> {
        let tap = Tap::unbound()?;
        setsockopt(&tap.0, sockopt::ReceiveTimestamp, &true)?;
        bind(&tap.0, cable).map(|()| tap)
    }

    fn unbound() -> io::Result<Self> {
        let socket = raw_socket(SockFlag::SOCK_NONBLOCK)?;
        if setsockopt(&socket, sockopt::RcvBufForce, &BUFFER_BYTES).is_err() {
            setsockopt(&socket, sockopt::RcvBuf, &BUFFER_BYTES)?;
        }
        Ok(Tap(socket))
    }

    /// Receives the next frame with its offload header, or returns `None` if there is none yet.
    pub(super) fn receive(&self, buffer: &mut [u8]) -> io::Result<Option<usize>> {
        match recv(self.0.as_raw_fd(), buffer, MsgFlags::empty()) {
            Ok(length) => Ok(Some(length)),
            Err(Errno::EAGAIN) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Stops receiving new frames. Frames that are already buffered can still be received.
    pub(super) fn stop_receiving(&self) -> io::Result<()> {
        self.filter(&mut [statement(RETURN, 0)])
    }

    /// Returns how many frames were dropped since the last call because the buffer was full.
    pub(super) fn missed(&self) -> u64 {
        let mut counted = libc::tpacket_stats { tp_packets: 0, tp_drops: 0 };
        let mut length = size_of::<libc::tpacket_stats>() as socklen_t;
        #[expect(unsafe_code, reason = "no crate has this option with a type")]
        // SAFETY: the kernel writes at most `length` bytes to `counted`, which is that long.
        let asked = unsafe {
            libc::getsockopt(
                self.0.as_raw_fd(),
                libc::SOL_PACKET,
                libc::PACKET_STATISTICS,
                (&raw mut counted).cast(),
                &raw mut length,
            )
        };
        if asked == 0 { u64::from(counted.tp_drops) } else { 0 }
    }

    fn filter(&self, program: &mut [sock_filter]) -> io::Result<()> {
        let program = libc::sock_fprog { len: program.len() as u16, filter: program.as_mut_ptr() };
        // The kernel copies the program, which lives until the call returns.
        set(&self.0, libc::SOL_SOCKET, libc::SO_ATTACH_FILTER, &program)
    }
}

impl AsFd for Tap {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Closes sockets on other threads, so that the caller does not wait. Sockets that are closed at
/// the same time share the wait of the kernel.
pub(super) fn close_in_background<T: Send + 'static>(mut sockets: Vec<T>) {
    let share = sockets.len().div_ceil(CLOSERS_MAX);
    while !sockets.is_empty() {
        let some = sockets.split_off(sockets.len().saturating_sub(share));
        let closing = std::thread::Builder::new().name("close-taps".into());
        // If no thread can be started, the sockets are closed here.
        drop(closing.spawn(move || drop(some)));
    }
}

/// Sends packets to cables. It waits for free space instead of dropping packets.
#[derive(Debug)]
pub(super) struct Outlet(OwnedFd);

impl Outlet {
    pub(super) fn open() -> io::Result<Self> {
        let socket = raw_socket(SockFlag::empty())?;
        set(&socket, libc::SOL_PACKET, libc::PACKET_VNET_HDR, &1)?;
        Ok(Outlet(socket))
    }

    /// Sends a frame with its offload header to the far end of a cable, given by its interface
    /// number.
    pub(super) fn send(&self, cable: u32, packet: &[u8]) -> io::Result<()> {
        let address = link_address(cable, 0);
        #[expect(unsafe_code, reason = "no crate makes this address from a number")]
        // SAFETY: both pointers are to values that outlive the call, with their own lengths.
        let sent = unsafe {
            libc::sendto(
                self.0.as_raw_fd(),
                packet.as_ptr().cast(),
                packet.len(),
                0,
                (&raw const address).cast(),
                size_of::<sockaddr_ll>() as socklen_t,
            )
        };
        Ok(Errno::result(sent).map(drop)?)
    }
}

/// Creates a socket without a protocol, which receives nothing until it is bound to one.
fn raw_socket(flags: SockFlag) -> io::Result<OwnedFd> {
    Ok(socket(AddressFamily::Packet, SockType::Raw, flags | SockFlag::SOCK_CLOEXEC, None)?)
}

fn link_address(cable: u32, protocol: u16) -> sockaddr_ll {
    sockaddr_ll {
        sll_family: libc::AF_PACKET as u16,
        sll_protocol: protocol.to_be(),
        sll_ifindex: cable.cast_signed(),
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 0,
        sll_addr: [0; 8],
    }
}

/// Binds to all protocols. A socket for a single protocol would be served after the bridge, which
/// consumes the frame.
fn bind(socket: &OwnedFd, cable: u32) -> io::Result<()> {
    let address = link_address(cable, libc::ETH_P_ALL as u16);
    #[expect(unsafe_code, reason = "no crate makes this address from a number")]
    // SAFETY: the pointer is to a value that outlives the call, with its own length.
    let bound = unsafe {
        libc::bind(
            socket.as_raw_fd(),
            (&raw const address).cast(),
            size_of::<sockaddr_ll>() as socklen_t,
        )
    };
    Ok(Errno::result(bound).map(drop)?)
}

fn set<T>(socket: &OwnedFd, level: c_int, option: c_int, value: &T) -> io::Result<()> {
    #[expect(unsafe_code, reason = "no crate has these options with a type")]
    // SAFETY: the kernel reads the value, with its own length, before the call returns.
    let changed = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            option,
            std::ptr::from_ref(value).cast(),
            size_of::<T>() as socklen_t,
        )
    };
    Ok(Errno::result(changed).map(drop)?)
}

const LOAD_BYTE: u16 = (libc::BPF_LD | libc::BPF_B | libc::BPF_ABS) as u16;
const LOAD_HALF: u16 = (libc::BPF_LD | libc::BPF_H | libc::BPF_ABS) as u16;
const LOAD_WORD: u16 = (libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16;
const JUMP_IF_EQUAL: u16 = (libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K) as u16;
const JUMP_IF_SET: u16 = (libc::BPF_JMP | libc::BPF_JSET | libc::BPF_K) as u16;
const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;

/// Accepts the IPv4 frames of `from` that are addressed to `to` or to a group. The addresses on a bridge differ in
/// their last four bytes.
fn only(from: Mac, to: Mac) -> [sock_filter; 10] {
    let unless = |expected, skip| sock_filter { code: JUMP_IF_EQUAL, jt: 0, jf: skip, k: expected };
    let last_word = |[_, _, word @ ..]: Mac| u32::from_be_bytes(word);
    [
        statement(LOAD_HALF, 12),
        unless(0x0800, 7),
        statement(LOAD_WORD, 8),
        unless(last_word(from), 5),
        statement(LOAD_BYTE, 0),
        sock_filter { code: JUMP_IF_SET, jt: 2, jf: 0, k: 1 },
        statement(LOAD_WORD, 2),
        unless(last_word(to), 1),
        statement(RETURN, u32::MAX),
        statement(RETURN, 0),
    ]
}

fn statement(code: u16, k: u32) -> sock_filter {
    sock_filter { code, jt: 0, jf: 0, k }
}
