//! The operations that each built-in client supports, and its connector for them.

use std::sync::Arc;

use checker::Function::{self, Add, Cas, Delete, Read, ReadReplica, Transfer, Txn, Write};

use super::command::CommandConnector;
use super::etcd::{CONDITIONS, EtcdConnector};
use super::nats::NatsConnector;
use super::postgres::PostgresConnector;
use super::redis::RedisConnector;
use super::redis_cluster::ClusterConnector;
use super::s3::S3Connector;
use super::transactions::TransactionConnector;
use crate::etcd::Reads;
use crate::{Connector, Datatype, Driver, Login, LoginDriver, Operations, Protocol, bundled};

impl Driver for Protocol {
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        match (self, datatype) {
            (Protocol::Schism, _) => bundled::supports(datatype, f),
            (Protocol::Nats, Datatype::Log) => matches!(f.name(), "send" | "poll"),
            (
                Protocol::Etcd | Protocol::EtcdSerializable | Protocol::EtcdTransactions,
                Datatype::Lock,
            ) => matches!(f.name(), "acquire" | "renew" | "release"),
            (
                Protocol::Etcd | Protocol::EtcdSerializable | Protocol::EtcdTransactions,
                Datatype::Watch,
            ) => matches!(f.name(), "write" | "delete" | "watch" | "read-at" | "compact"),
            (_, Datatype::Set) => matches!(f, Read | Add | ReadReplica),
            // A transaction of Redis Cluster is limited to one hash slot.
            (Protocol::RedisCluster | Protocol::S3, Datatype::Transactional)
            | (Protocol::Nats, _) => false,
            (_, Datatype::Register) => matches!(f, Read | Write | Cas | Delete | ReadReplica),
            (_, Datatype::Transactional) if f.name() == "select" => {
                matches!(
                    self,
                    Protocol::Postgres | Protocol::PostgresImpatient | Protocol::Command(_)
                )
            }
            (_, Datatype::Transactional) => matches!(f, Txn | Read | Transfer),
            _ => matches!(self, Protocol::Command(_)),
        }
    }

    fn is_direct(&self) -> bool {
        !matches!(self, Protocol::Command(_))
    }

    fn connector(&self, operations: &Operations) -> Arc<dyn Connector> {
        self.with_login(Login::default()).connector(operations)
    }
}

impl Driver for LoginDriver {
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        self.protocol.supports(datatype, f)
    }

    fn is_direct(&self) -> bool {
        self.protocol.is_direct()
    }

    fn connector(&self, operations: &Operations) -> Arc<dyn Connector> {
        let Operations { datatype, options, replica_reads, .. } = *operations;
        let login = self.login.clone();
        if datatype == Datatype::Transactional {
            let command = match &self.protocol {
                Protocol::Command(words) => {
                    Some(CommandConnector::new(words, datatype, login.clone()))
                }
                _ => None,
            };
            let server = self.protocol.clone();
            return Arc::new(TransactionConnector {
                server,
                login,
                command,
                options,
                replica_reads,
            });
        }
        let has_sets = datatype == Datatype::Set;
        let etcd = |login, reads, conditions| {
            Arc::new(EtcdConnector { login, datatype, reads, conditions })
        };
        let postgres =
            |login, is_impatient| Arc::new(PostgresConnector { login, has_sets, is_impatient });
        match &self.protocol {
            Protocol::Schism => bundled::connector(operations),
            Protocol::Redis => Arc::new(RedisConnector { login, has_sets, waits: false }),
            Protocol::RedisWait => Arc::new(RedisConnector { login, has_sets, waits: true }),
            Protocol::RedisCluster => Arc::new(ClusterConnector { login, has_sets }),
            Protocol::Nats => Arc::new(NatsConnector { login }),
            Protocol::S3 => {
                Arc::new(S3Connector { login, has_sets, long_values: options.long_values })
            }
            Protocol::Etcd => etcd(login, Reads::Linearizable, 0),
            Protocol::EtcdSerializable => etcd(login, Reads::Serializable, 0),
            Protocol::EtcdTransactions => etcd(login, Reads::Linearizable, CONDITIONS),
            Protocol::Postgres => postgres(login, false),
            Protocol::PostgresImpatient => postgres(login, true),
            Protocol::Command(words) => {
                Arc::new(CommandConnector::new(words, datatype, login).with_quorums(options))
            }
        }
    }
}

impl Protocol {
    /// Returns the connector that reads and updates registers or sets, if these clients can.
    pub(crate) fn key_connector(&self, datatype: Datatype) -> Option<Arc<dyn Connector>> {
        let update = match datatype {
            Datatype::Register => Write,
            Datatype::Set => Add,
            _ => return None,
        };
        let is_supported = self.supports(datatype, &update);
        is_supported.then(|| self.connector(&Operations::new(datatype, vec![Read, update])))
    }
}
