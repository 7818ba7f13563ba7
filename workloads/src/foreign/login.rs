//! The account that clients use, and the harness's own requests under that account.

use std::net::SocketAddr;
use std::time::Duration;
use std::{fmt, io};

use tokio::net::TcpStream;

use super::{Leadership, Protocol, etcd, nats, postgres, redis, redis_cluster, s3};

/// Follows an error that another login would avoid.
pub(super) const LOGIN_HINT: &str = "check the target's `login`";

/// An account on a server. Each client has its own defaults for the absent parts.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Login {
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    pub(crate) database: Option<String>,
}

impl Login {
    /// Returns a login. Empty parts count as absent, like the unset variables of a Compose file.
    pub fn new(user: Option<String>, password: Option<String>, database: Option<String>) -> Login {
        let present = |part: Option<String>| part.filter(|it| !it.is_empty());
        Login { user: present(user), password: present(password), database: present(database) }
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

/// The [`Driver`](crate::Driver) that [`Protocol::with_login`] returns.
#[derive(Clone, Debug)]
pub struct LoginDriver {
    pub(super) protocol: Protocol,
    pub(super) login: Login,
}

impl LoginDriver {
    /// Returns what a server says of itself. `None` if its protocol does not tell.
    pub async fn leadership(
        &self,
        server: SocketAddr,
        timeout: Duration,
    ) -> io::Result<Option<Leadership>> {
        let login = &self.login;
        let request = async {
            Ok(Some(match self.protocol {
                Protocol::Redis | Protocol::RedisWait => {
                    redis::standing(server, login, timeout).await?
                }
                Protocol::Etcd | Protocol::EtcdSerializable | Protocol::EtcdTransactions => {
                    etcd::standing(server, login).await?
                }
                Protocol::RedisCluster => redis_cluster::standing(server, login, timeout).await?,
                Protocol::Postgres | Protocol::PostgresImpatient => {
                    postgres::standing(server, login).await?
                }
                Protocol::Nats => nats::standing(server, login).await?,
                _ => return Ok(None),
            }))
        };
        tokio::time::timeout(timeout, request).await?
    }

    /// Returns a server's standing for a failover, which must also compare Redis replicas that have lost their primary.
    pub async fn failover_leadership(
        &self,
        server: SocketAddr,
        timeout: Duration,
    ) -> io::Result<Option<Leadership>> {
        if !matches!(self.protocol, Protocol::Redis | Protocol::RedisWait) {
            return self.leadership(server, timeout).await;
        }
        let request = redis::replication_info(server, &self.login, timeout);
        redis::parse_standing(&tokio::time::timeout(timeout, request).await??).map(Some)
    }

    /// Returns a server's standing with the progress of its own replica. For NATS this takes more
    /// requests than [`LoginDriver::leadership`], which reports the leader's progress.
    pub async fn replica_progress(
        &self,
        server: SocketAddr,
        timeout: Duration,
    ) -> io::Result<Option<Leadership>> {
        if self.protocol != Protocol::Nats {
            return self.leadership(server, timeout).await;
        }
        let request = nats::replica_standing(server, &self.login, timeout);
        tokio::time::timeout(timeout, request).await?.map(Some)
    }

    /// Returns an error unless a server accepts clients.
    pub async fn ping(&self, server: SocketAddr) -> io::Result<()> {
        match self.protocol {
            // It accepts connections long before it answers.
            Protocol::Postgres | Protocol::PostgresImpatient => {
                postgres::standing(server, &self.login).await.map(drop)
            }
            _ => TcpStream::connect(server).await.map(drop),
        }
    }

    /// Whether a server proves by a linearizable read that it is up to date. Only etcd can. Its health
    /// check fails during an alarm, such as a full quota, although the member works.
    pub async fn is_up_to_date(&self, server: SocketAddr, timeout: Duration) -> bool {
        let request = etcd::read_index(server, &self.login);
        self.protocol.is_etcd()
            && matches!(tokio::time::timeout(timeout, request).await, Ok(Ok(())))
    }

    /// Prepares a new cluster for clients, where these need more than its data directories.
    pub async fn prepare(&self, server: SocketAddr, nodes: usize) -> io::Result<()> {
        match self.protocol {
            Protocol::Nats => {
                nats::prepare(server, &self.login, self.protocol.replicas(nodes)).await
            }
            Protocol::Postgres | Protocol::PostgresImpatient => {
                postgres::create_tables(server, &self.login).await
            }
            Protocol::S3 => s3::prepare(server, &self.login).await,
            _ => Ok(()),
        }
    }

    /// Returns why a server cannot compare-and-set, where the protocol makes that optional.
    /// *Requires* a prepared cluster without faults.
    pub async fn probe_cas(&self, server: SocketAddr) -> io::Result<Option<&'static str>> {
        match self.protocol {
            Protocol::S3 => s3::probe_cas(server, &self.login).await,
            _ => Ok(None),
        }
    }
}
