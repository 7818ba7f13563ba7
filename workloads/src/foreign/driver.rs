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
use crate::{Connector, Datatype, Driver, Login, LoginDriver, Operations, Speaks, bundled};

impl Driver for Speaks {
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        match (self, datatype) {
            (Speaks::Schism, _) => bundled::supports(datatype, f),
            (Speaks::Nats, Datatype::Log) => matches!(f.name(), "send" | "poll"),
            (
                Speaks::Etcd | Speaks::EtcdSerializable | Speaks::EtcdTransactions,
                Datatype::Lock,
            ) => matches!(f.name(), "acquire" | "renew" | "release"),
            (
                Speaks::Etcd | Speaks::EtcdSerializable | Speaks::EtcdTransactions,
                Datatype::Watch,
            ) => matches!(f.name(), "write" | "delete" | "watch" | "read-at" | "compact"),
            (_, Datatype::Set) => matches!(f, Read | Add | ReadReplica),
            // A transaction of Redis Cluster is limited to one hash slot.
            (Speaks::RedisCluster | Speaks::S3, Datatype::Transactional) | (Speaks::Nats, _) => {
                false
            }
            (_, Datatype::Register) => matches!(f, Read | Write | Cas | Delete | ReadReplica),
            (_, Datatype::Transactional) if f.name() == "select" => {
                matches!(self, Speaks::Postgres | Speaks::PostgresImpatient | Speaks::Command(_))
            }
            (_, Datatype::Transactional) => matches!(f, Txn | Read | Transfer),
            _ => matches!(self, Speaks::Command(_)),
        }
    }

    fn is_direct(&self) -> bool {
        !matches!(self, Speaks::Command(_))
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
                Speaks::Command(words) => {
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
            Speaks::Schism => bundled::connector(operations),
            Speaks::Redis => Arc::new(RedisConnector { login, has_sets, waits: false }),
            Speaks::RedisWait => Arc::new(RedisConnector { login, has_sets, waits: true }),
            Speaks::RedisCluster => Arc::new(ClusterConnector { login, has_sets }),
            Speaks::Nats => Arc::new(NatsConnector { login }),
            Speaks::S3 => {
                Arc::new(S3Connector { login, has_sets, long_values: options.long_values })
            }
            Speaks::Etcd => etcd(login, Reads::Linearizable, 0),
            Speaks::EtcdSerializable => etcd(login, Reads::Serializable, 0),
            Speaks::EtcdTransactions => etcd(login, Reads::Linearizable, CONDITIONS),
            Speaks::Postgres => postgres(login, false),
            Speaks::PostgresImpatient => postgres(login, true),
            Speaks::Command(words) => {
                Arc::new(CommandConnector::new(words, datatype, login).with_quorums(options))
            }
        }
    }
}

impl Speaks {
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
