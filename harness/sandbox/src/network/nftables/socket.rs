//! Sends batches of changes to the kernel's packet filter, and reads its answers.
//!
//! Netfilter handles a message within the `send` call, so its answers are in the socket's queue
//! when `send` returns. Nothing here waits: if the queue is empty before the expected end, that is
//! an error.

use std::io;

use netlink_packet_core::{
    DecodeError, NLM_F_DUMP, NLMSG_DONE, NLMSG_ERROR, NetlinkBuffer, NetlinkMessage, NetlinkPayload,
};
use netlink_packet_netfilter::{NetfilterMessage, NetfilterProtoFamily};
use netlink_sys::{Socket, SocketAddr};
use nix::libc::NETLINK_NETFILTER;

use super::message::{Message, message};
use super::set::{self, Set};
use super::{End, Pair};

/// The packet filter of the network namespace in which it was opened.
#[derive(Debug)]
pub(in crate::network) struct Netfilter {
    socket: Socket,
    sequence: u32,
}

impl Netfilter {
    pub(in crate::network) fn open() -> io::Result<Netfilter> {
        let socket = Socket::new(NETLINK_NETFILTER)?;
        socket.bind_auto()?;
        socket.connect(&SocketAddr::new(0, 0))?;
        socket.set_nonblocking(true)?;
        Ok(Netfilter { socket, sequence: 0 })
    }

    /// Applies all changes of `batch`, or none.
    pub(in crate::network) fn commit(&mut self, batch: Vec<Message>) -> io::Result<()> {
        let first = self.send(batch)?;
        let mut acknowledged = false;
        let mut refusal = None;
        while let Some(datagram) = self.receive()? {
            for answer in split_messages(&datagram)? {
                let message = NetlinkBuffer::new(answer);
                if message.sequence_number() < first || message.message_type() != NLMSG_ERROR {
                    continue;
                }
                match refused(answer) {
                    Ok(()) => acknowledged = true,
                    // The first refusal is the cause. Later ones are its consequences.
                    Err(error) => refusal = refusal.or(Some(error)),
                }
            }
        }
        match refusal {
            Some(error) => Err(error),
            None if acknowledged => Ok(()),
            None => Err(io::Error::other("the kernel did not answer")),
        }
    }

    /// Returns how many packets each pair has lost to cuts since the table of `family` was created.
    pub(in crate::network) fn counts<E: End>(
        &mut self,
        family: NetfilterProtoFamily,
    ) -> io::Result<Vec<(Pair<E>, u64)>> {
        self.counts_of(Set::Dropped, family)
    }

    pub(super) fn counts_of<E: End>(
        &mut self,
        set: Set,
        family: NetfilterProtoFamily,
    ) -> io::Result<Vec<(Pair<E>, u64)>> {
        let first = self.send(vec![message(family, 0, set.list().into(), NLM_F_DUMP)])?;
        let mut counts = Vec::new();
        while let Some(datagram) = self.receive()? {
            for listed in split_messages(&datagram)? {
                let message = NetlinkBuffer::new(listed);
                if message.sequence_number() < first {
                    continue;
                }
                match message.message_type() {
                    NLMSG_DONE => return Ok(counts),
                    NLMSG_ERROR => refused(listed)?,
                    _ => counts.extend(set::counted(message.payload())),
                }
            }
        }
        Err(io::Error::other("the kernel truncated the list of address pairs"))
    }

    /// Sends messages as one datagram, and returns the sequence number of the first.
    fn send(&mut self, messages: Vec<Message>) -> io::Result<u32> {
        let first = self.sequence + 1;
        let mut datagram = Vec::new();
        for mut message in messages {
            self.sequence += 1;
            message.header.sequence_number = self.sequence;
            message.finalize();
            let start = datagram.len();
            datagram.resize(start + message.buffer_len(), 0);
            message.serialize(&mut datagram[start..]);
        }
        self.socket.send(&datagram, 0)?;
        Ok(first)
    }

    /// Returns the next datagram, or `None` if the queue is empty.
    fn receive(&self) -> io::Result<Option<Vec<u8>>> {
        match self.socket.recv_from_full() {
            Ok((datagram, _)) => Ok(Some(datagram)),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// Splits a datagram into its messages, each of which is padded to four bytes.
pub(in crate::network) fn split_messages(mut rest: &[u8]) -> io::Result<Vec<&[u8]>> {
    let mut messages = Vec::new();
    while !rest.is_empty() {
        let length = NetlinkBuffer::new_checked(rest).map_err(invalid)?.length() as usize;
        messages.push(&rest[..length]);
        rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    Ok(messages)
}

/// Returns the error in a message of type `NLMSG_ERROR`, which may also be an acknowledgement.
fn refused(message: &[u8]) -> io::Result<()> {
    let message = NetlinkMessage::<NetfilterMessage>::deserialize(message).map_err(invalid)?;
    match message.payload {
        NetlinkPayload::Error(said) if said.code.is_some() => Err(said.to_io()),
        _ => Ok(()),
    }
}

fn invalid(error: DecodeError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
