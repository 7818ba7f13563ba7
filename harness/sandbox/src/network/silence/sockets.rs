//! Destroys the TCP connections of a network namespace, as `ss --kill` does.
//!
//! This also reaches sockets that no process has open any more: closed ones with unsent data, and those in
//! `TIME_WAIT`. It needs a kernel with `CONFIG_INET_DIAG_DESTROY`.
//!
//! ```text
//! request  family (1)  protocol (1)  0 (2)      mask of states (4)  socket id (48)
//! reply    family (1)  state (1)     timers (2)                     socket id (48)  …
//! ```
//!
//! Source: `sock_diag(7)`.

use std::io;

use netlink_packet_core::{
    NLM_F_ACK, NLM_F_DUMP, NLM_F_REQUEST, NLMSG_DONE, NLMSG_ERROR, NetlinkBuffer,
};
use netlink_sys::{Socket, SocketAddr};
use nix::libc::NETLINK_SOCK_DIAG;
use nix::libc::{AF_INET, AF_INET6, IPPROTO_TCP};

use crate::network::nftables::split_messages;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const SOCK_DESTROY: u16 = 21;
const HEADER_BYTES: usize = 16;
const ID_BYTES: usize = 48;
const TCP_FIN_WAIT2: u8 = 5;
const TCP_TIME_WAIT: u8 = 6;
/// The states from `ESTABLISHED` to `CLOSING`, without `CLOSE` and `LISTEN`. A listener that is left belongs to the
/// harness.
const CONNECTED_STATES: u32 = 0b1011_0111_1110;

struct Connection {
    family: u8,
    state: u8,
    id: [u8; ID_BYTES],
}

/// Acts on the namespace of this thread. *Errors*: a connection is left that has something to send.
pub(super) fn destroy_connections() -> io::Result<()> {
    let socket = Socket::new(NETLINK_SOCK_DIAG)?;
    socket.connect(&SocketAddr::new(0, 0))?;
    for Connection { family, id, .. } in list(&socket)? {
        // It may have ended meanwhile, and some kernels report success without effect. So the next listing decides.
        let _ = request(&socket, SOCK_DESTROY, NLM_F_ACK, family, &id);
    }
    if list(&socket)?.iter().all(|it| matches!(it.state, TCP_FIN_WAIT2 | TCP_TIME_WAIT)) {
        Ok(())
    } else {
        Err(io::Error::other("the kernel does not destroy closed sockets"))
    }
}

fn list(socket: &Socket) -> io::Result<Vec<Connection>> {
    let dump = |family| request(socket, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family, &[0; ID_BYTES]);
    let mut connections = dump(AF_INET as u8)?;
    // A kernel may be built without IPv6.
    connections.extend(dump(AF_INET6 as u8).unwrap_or_default());
    Ok(connections)
}

/// Sends a request, and returns the connections in its replies.
fn request(
    socket: &Socket,
    kind: u16,
    flags: u16,
    family: u8,
    id: &[u8; ID_BYTES],
) -> io::Result<Vec<Connection>> {
    let head = [family, IPPROTO_TCP as u8, 0, 0];
    let mut bytes = [&[0; HEADER_BYTES][..], &head, &CONNECTED_STATES.to_ne_bytes(), id].concat();
    let length = bytes.len() as u32;
    let mut header = NetlinkBuffer::new(&mut bytes);
    header.set_length(length);
    header.set_message_type(kind);
    header.set_flags(NLM_F_REQUEST | flags);
    socket.send(&bytes, 0)?;
    let mut connections = Vec::new();
    loop {
        let (datagram, _) = socket.recv_from_full()?;
        for message in split_messages(&datagram)? {
            let message = NetlinkBuffer::new(message);
            let payload = message.payload();
            if matches!(message.message_type(), NLMSG_DONE | NLMSG_ERROR) {
                return match payload.first_chunk().map_or(0, |it| i32::from_ne_bytes(*it)) {
                    0 => Ok(connections),
                    code => Err(io::Error::from_raw_os_error(-code)),
                };
            }
            connections.push(Connection::parse(payload).ok_or(io::ErrorKind::InvalidData)?);
        }
    }
}

impl Connection {
    fn parse(reply: &[u8]) -> Option<Connection> {
        let (&[family, state, _, _], rest) = reply.split_first_chunk::<4>()?;
        Some(Connection { family, state, id: *rest.first_chunk()? })
    }
}
