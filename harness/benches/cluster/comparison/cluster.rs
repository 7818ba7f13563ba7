//! The servers of one system, and the addresses for clients.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::Result;
use workloads::etcd::EtcdClient;

use super::client::Client;
use super::durability::Durability;
use super::etcd;
use super::ground::Ground;
use super::resp::RespClient;
use super::server::Server;
use super::system::System;
use super::{ours, processor, redis};

/// The servers of one system. Dropping it ends them.
pub(crate) struct Cluster {
    pub(crate) servers: Vec<Server>,
    pub(crate) door: Door,
}

/// The addresses for clients, and the protocol.
pub(crate) enum Door {
    /// RESP, with clients spread over these addresses. Each write then waits for this number of
    /// replicas, as Redis counts them.
    Resp { addresses: Vec<SocketAddr>, replicas: u8 },
    /// etcd, at the address of its leader.
    Etcd(SocketAddr),
}

/// Number of servers of a system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    One,
    Three,
}

impl Cluster {
    /// Starts `system`, and waits until it answers. If it is our store, its nodes run `program`.
    pub(crate) async fn start(
        system: System,
        size: Size,
        durability: Durability,
        program: &Path,
        ground: &Ground,
    ) -> Result<Cluster> {
        match (system, system.policy()) {
            (_, Some(policy)) => {
                let program = ours::Program { path: program, records_marks: false };
                ours::start(program, policy, size, durability, ground).await
            }
            (System::Redis, None) => redis::start(size, durability, ground).await,
            (_, None) => etcd::start(size, ground).await,
        }
    }

    /// Makes all later clients use a single server.
    pub(crate) fn gather(&mut self) {
        if let Door::Resp { addresses, .. } = &mut self.door {
            addresses.truncate(1);
        }
    }

    /// Returns the processor time of the servers so far, in microseconds.
    pub(crate) fn processor_micros(&self) -> Result<f64> {
        processor::micros(self.servers.iter().map(Server::pid))
    }

    /// Connects client `number`.
    pub(crate) async fn client(&self, number: usize) -> Result<Client> {
        match &self.door {
            Door::Resp { addresses, replicas } => {
                let address = addresses[number % addresses.len()];
                Ok(Client::Resp(RespClient::connect(address, *replicas).await?))
            }
            Door::Etcd(leader) => Ok(Client::Etcd(EtcdClient::connect(*leader).await?)),
        }
    }
}

impl Size {
    /// Returns the number of servers.
    pub(crate) fn servers(self) -> u8 {
        match self {
            Size::One => 1,
            Size::Three => 3,
        }
    }

    /// Returns the size of the smallest majority.
    pub(crate) fn quorum(self) -> u8 {
        self.servers() / 2 + 1
    }
}
