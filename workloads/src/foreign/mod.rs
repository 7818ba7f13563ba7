//! Clients for servers other than the bundled store.
//!
//! ```text
//! Protocol (suite) + Operations (workload) -connector-> Connector -connect-> Client
//! ```
//!
//! Each speaks the protocol of its server, and has a table of definite errors in `definite.rs`.
//! [`command`] leaves both to a program of the user.

pub mod command;
mod definite;
mod driver;
mod etcd;
mod login;
mod nats;
pub(crate) mod postgres;
mod redirection;
mod redis;
mod redis_cluster;
mod s3;
mod transactions;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::login::{Login, LoginDriver};

/// The first word of the error that tells checkers that a node has no replica of a key.
const NOT_REPLICA: &str = "NOTREPLICA";

/// The clients of a server: the protocol they speak, and what they wait for.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(
    rename_all = "kebab-case",
    expecting = "the name of a client, such as redis, or { command: [python3, client.py] }"
)]
pub enum Protocol {
    /// RESP, on nodes that all serve every request. Its target brings its own driver, so suites cannot name it.
    #[default]
    #[serde(skip)]
    Resp,
    /// Redis, Valkey and other servers with its commands. Clients look for a server that takes
    /// writes.
    Redis,
    /// As `redis`, where each write waits until a replica has it (`WAIT 1`).
    RedisWait,
    /// Redis Cluster. Clients follow a key to the server that has it.
    RedisCluster,
    /// etcd, with linearizable reads.
    Etcd,
    /// As `etcd`, where members answer reads from their own copy.
    EtcdSerializable,
    /// As `etcd`, where each write is a transaction with 120 conditions.
    EtcdTransactions,
    /// PostgreSQL. Clients look for the primary, and a write counts only if it was replicated as
    /// asked for.
    Postgres,
    /// As `postgres`, with clients that cancel a write after half of their timeout, and trust the
    /// server's reply.
    PostgresImpatient,
    /// Streams of NATS JetStream, as sets of messages.
    Nats,
    /// A program of the user, started once for each client.
    Command(Vec<String>),
    /// Servers with the S3 API, such as Garage and MinIO. Requests are never retried.
    S3,
}

/// What a server says of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// Whether it leads the others, or believes so.
    pub leads: bool,
    /// How far its copy has got. All replicas agree on it when they are at rest.
    pub progress: String,
    /// How many changes it has received, which it may have yet to apply.
    pub received: u64,
    /// Which replicas have the same data, if not all do.
    pub group: String,
}

impl Leadership {
    fn at(leads: bool, progress: u64) -> Leadership {
        let (progress, received) = (progress.to_string(), progress);
        Leadership { leads, progress, received, ..Leadership::default() }
    }
}

impl Protocol {
    /// Returns these clients with an account.
    pub fn with_login(&self, login: Login) -> LoginDriver {
        LoginDriver { protocol: self.clone(), login }
    }

    /// Whether [`LoginDriver::leadership`] can tell a server's role and progress.
    pub fn can_query_role(&self) -> bool {
        self.needs_primary()
            || self.is_etcd()
            || matches!(self, Protocol::RedisCluster | Protocol::Nats)
    }

    fn is_etcd(&self) -> bool {
        matches!(self, Protocol::Etcd | Protocol::EtcdSerializable | Protocol::EtcdTransactions)
    }

    /// Returns the clients, these among them, that make other requests and are promised the same.
    pub fn equivalents(&self) -> &'static [Protocol] {
        match self {
            Protocol::Etcd | Protocol::EtcdTransactions => {
                &[Protocol::Etcd, Protocol::EtcdTransactions]
            }
            _ => &[],
        }
    }

    /// Returns how many of `nodes` hold each key. 0: only the servers know, so each of them must
    /// answer a final read or say that it is no replica.
    pub fn replicas(&self, nodes: usize) -> usize {
        match self {
            Protocol::RedisCluster => 0,
            Protocol::Nats => nodes.min(nats::REPLICAS_MAX),
            _ => nodes,
        }
    }

    /// Whether only the primary serves these clients.
    pub fn needs_primary(&self) -> bool {
        matches!(
            self,
            Protocol::Redis
                | Protocol::RedisWait
                | Protocol::Postgres
                | Protocol::PostgresImpatient
        )
    }
}
