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
use crate::{Connector, Datatype, Driver, Login, LoginDriver, Operations, Protocol};

impl Driver for Protocol {
    fn supports(&self, datatype: Datatype, f: &Function) -> bool {
        let is_command = matches!(self, Protocol::Command(_));
        let is_postgres = matches!(self, Protocol::Postgres | Protocol::PostgresImpatient);
        let is_etcd = self.is_etcd();
        // A transaction of Redis Cluster is limited to one hash slot.
        let has_transactions = is_command
            || is_postgres
            || is_etcd
            || matches!(self, Protocol::Redis | Protocol::RedisWait);
        let has_registers =
            has_transactions || matches!(self, Protocol::RedisCluster | Protocol::S3);
        let is_nats = *self == Protocol::Nats;
        match datatype {
            Datatype::Log if is_nats => matches!(f.name(), "send" | "poll"),
            Datatype::Lock if is_etcd => matches!(f.name(), "acquire" | "renew" | "release"),
            Datatype::Watch if is_etcd => {
                matches!(f.name(), "write" | "delete" | "watch" | "read-at" | "compact")
            }
            Datatype::Set => (has_registers || is_nats) && matches!(f, Read | Add | ReadReplica),
            Datatype::Register => {
                has_registers && matches!(f, Read | Write | Cas | Delete | ReadReplica)
            }
            Datatype::Transactional if f.name() == "select" => is_postgres || is_command,
            Datatype::Transactional => has_transactions && matches!(f, Txn | Read | Transfer),
            _ => is_command,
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
            Arc::new(EtcdConnector {
                login,
                datatype,
                reads,
                conditions,
                long_values: options.long_values,
            })
        };
        let postgres =
            |login, is_impatient| Arc::new(PostgresConnector { login, has_sets, is_impatient });
        match &self.protocol {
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
                Arc::new(CommandConnector::new(words, datatype, login).with_options(options))
            }
            Protocol::Resp => unreachable!("Resp supports no operation: its target has the driver"),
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
