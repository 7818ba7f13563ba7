//! The loopback addresses of a run: a block of its own, found by trying.
//!
//! ```text
//! 127.x.y.2  :port      n2 listens for clients
//!            :port + 1  n2 listens for nodes
//!            :port + 2  the door to n2 for n1      (one for each other node)
//!            :port + 4  the door to n2 for n3
//! ```
//!
//! Any process can listen on any address of 127.0.0.0/8. So a run takes the first block in which
//! all its addresses can be bound. The doors stay bound during the whole run, which keeps other
//! runs out of the block; the nodes bind their own addresses later. The search begins at an address
//! derived from the process id, so that concurrent runs rarely collide. Each attempt also uses
//! other ports, because a process that listens on a port of all addresses blocks that port in every
//! block.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use super::gates::Pair;

const ATTEMPTS: u32 = 64;
/// Below the ports that systems use for outgoing connections, and above those of well-known
/// services.
const FIRST_PORT: u16 = 7000;
/// Distance between the ports of two attempts, larger than the number of ports at any address of a
/// block.
const STRIDE: u16 = 100;
/// Last byte of an address that is bound during the whole run, so that even a cluster of one node
/// keeps its block.
const CLAIM: u8 = 254;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Block {
    network: [u8; 2],
    port: u16,
}

/// A block, and the listeners that keep other runs out of it.
#[derive(Debug)]
pub(super) struct Claimed {
    pub(super) block: Block,
    pub(super) doors: Vec<(Pair, TcpListener)>,
    pub(super) claim: TcpListener,
}

impl Block {
    fn candidate(process: u32, attempt: u32) -> Block {
        let [.., high, low] = process.wrapping_add(attempt).to_be_bytes();
        // 127.0.x.x is avoided, because most other programs use it.
        Block { network: [high.max(1), low], port: FIRST_PORT + STRIDE * attempt as u16 }
    }

    /// Claims the first block that is free for nodes numbered from 1 to `nodes`.
    pub(super) fn claim(nodes: u8) -> io::Result<Claimed> {
        let process = std::process::id();
        let mut tried = Err(io::ErrorKind::AddrInUse.into());
        for attempt in 0..ATTEMPTS {
            tried = Block::candidate(process, attempt).bind(nodes);
            if tried.is_ok() {
                break;
            }
        }
        tried
    }

    fn bind(self, nodes: u8) -> io::Result<Claimed> {
        let claim = TcpListener::bind((self.address(CLAIM), self.port))?;
        for node in 1..=nodes {
            // Released at once, because the node will bind these addresses itself.
            TcpListener::bind(self.client(node))?;
            TcpListener::bind(self.peer(node))?;
        }
        let pairs = (1..=nodes).flat_map(|from| (1..=nodes).map(move |to| Pair { from, to }));
        let doors = pairs
            .filter(|pair| pair.from != pair.to)
            .map(|pair| Ok((pair, TcpListener::bind(self.door(pair))?)))
            .collect::<io::Result<_>>()?;
        Ok(Claimed { block: self, doors, claim })
    }

    fn address(self, host: u8) -> Ipv4Addr {
        let [high, low] = self.network;
        Ipv4Addr::new(127, high, low, host)
    }

    pub(super) fn client(self, node: u8) -> SocketAddr {
        (self.address(node), self.port).into()
    }

    pub(super) fn peer(self, node: u8) -> SocketAddr {
        (self.address(node), self.port + 1).into()
    }

    /// Returns the address where the relay from `from` to `to` listens.
    pub(super) fn door(self, Pair { from, to }: Pair) -> SocketAddr {
        (self.address(to), self.port + 1 + u16::from(from)).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_runs_of_one_process_take_two_blocks() {
        let [one, other] = [Block::claim(1).unwrap(), Block::claim(1).unwrap()];
        assert_ne!(one.block, other.block);
    }

    #[test]
    fn who_listens_everywhere_at_a_port_is_avoided() {
        // A process number that no other test uses.
        let first = Block::candidate(0xffff_0000, 0);
        let Ok(_everywhere) = TcpListener::bind((Ipv4Addr::UNSPECIFIED, first.port)) else {
            return; // Another process listens there, which serves as well.
        };
        assert_eq!(first.bind(2).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        let claimed = Block::claim(2).unwrap();
        assert_ne!(claimed.block.port, first.port);
    }

    #[test]
    fn no_two_places_of_a_block_are_the_same_or_leave_its_ports() {
        let (block, nodes) = (Block::candidate(1, 0), crate::network::NODES_MAX as u8);
        let mut places: Vec<SocketAddr> =
            (1..=nodes).flat_map(|node| [block.client(node), block.peer(node)]).collect();
        let pairs = (1..=nodes).flat_map(|from| (1..=nodes).map(move |to| Pair { from, to }));
        places.extend(pairs.filter(|pair| pair.from != pair.to).map(|pair| block.door(pair)));
        assert!(places.iter().all(|place| place.port() < block.port + STRIDE));
        let count = places.len();
        places.sort_unstable();
        places.dedup();
        assert_eq!(places.len(), count);
    }
}
