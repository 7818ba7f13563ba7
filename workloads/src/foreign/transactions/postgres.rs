//! Transactions of PostgreSQL: `BEGIN`, one statement and round trip for each step, `COMMIT`.
//!
//! | step | statement |
//! |---|---|
//! | `r`, `select` | `SELECT` by key, by value |
//! | `w`, `append` | `INSERT … ON CONFLICT DO UPDATE` |
//!
//! A transaction of one statement is sent without `BEGIN` and `COMMIT`. The reads of `long-fork` are
//! one `SELECT`, because the more snapshots are taken, the more fall between two commits.
//!
//! The tables are `txn_register (db text, key bigint, value bigint, primary key (db, key))` and
//! `txn_list`, whose `value` is a `bigint[]`. `predicate` uses plain inserts into `txn_row`, which is like
//! `txn_register` with an index on `value`.
//!
//! Sessions wait for a lock for a quarter of the client's timeout, look for deadlocks after 10 ms, and avoid
//! sequential scans.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use checker::Value;
use tokio::time::Instant;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Error, NoTls, Row, Statement};

use super::{Attempt, Failure, OVERDRAWN, Session, TransactionConnector, has_writes};
use crate::driver::ClientOptions;
use crate::foreign::postgres::{self, NOT_REPLICATED, SHOW_WARNINGS, told};
use crate::foreign::{Protocol, definite};
use crate::transactions::micro_op::{Action, MicroOp};
use crate::transactions::{SqlIsolation, Transfer};

const READ_REGISTERS: &str = "SELECT key, value FROM txn_register WHERE db = $1 AND key = ANY($2)";
const READ_LISTS: &str = "SELECT key, value FROM txn_list WHERE db = $1 AND key = ANY($2)";
const WRITE: &str = "INSERT INTO txn_register VALUES ($1, $2, $3) \
    ON CONFLICT (db, key) DO UPDATE SET value = excluded.value";
const APPEND: &str = "INSERT INTO txn_list VALUES ($1, $2, ARRAY[$3::bigint]) \
    ON CONFLICT (db, key) DO UPDATE SET value = txn_list.value || excluded.value";
const READ_ROWS: &str = "SELECT key, value FROM txn_row WHERE db = $1 AND key = ANY($2)";
const SELECT: &str = "SELECT key FROM txn_row WHERE db = $1 AND value = $2";
const INSERT: &str = "INSERT INTO txn_row VALUES ($1, $2, $3)";
/// How often a client of a replica asks whether it was promoted, which leaves connections open.
const ROLE_CHECK_EVERY: Duration = Duration::from_millis(500);

pub(super) struct PostgresSession {
    client: postgres::ClosingClient,
    read: Statement,
    write: Statement,
    /// Prepared only if the workload has predicate reads.
    select: Option<Statement>,
    options: ClientOptions,
    /// When the server was last seen to be a replica. `None`: it is the primary.
    replica_at: Option<Instant>,
    /// After this time an impatient client cancels its commit.
    cancel_after: Option<Duration>,
    /// Whether the server has warned that a commit was not replicated.
    is_warned: Arc<AtomicBool>,
}

impl PostgresSession {
    pub(super) async fn open(
        connector: &TransactionConnector,
        address: SocketAddr,
        timeout: Duration,
    ) -> io::Result<PostgresSession> {
        let failed = |error: Error| io::Error::other(told(&error));
        let (client, is_warned) = postgres::open(address, &connector.login).await?;
        let is_replica = is_in_recovery(&client).await.map_err(failed)?;
        let settings = settings(connector.options.isolation, is_replica, timeout);
        client.batch_execute(&settings).await.map_err(failed)?;
        // By default a deadlock stalls its transactions for a second. Only superusers may change that;
        // for others the lock timeout ends it.
        drop(client.batch_execute("SET deadlock_timeout = '10ms'").await);
        let options = connector.options;
        let (read, write) = if options.has_lists {
            (READ_LISTS, APPEND)
        } else if options.has_predicates {
            (READ_ROWS, INSERT)
        } else {
            (READ_REGISTERS, WRITE)
        };
        let (read, write) =
            tokio::try_join!(client.prepare(read), client.prepare(write)).map_err(failed)?;
        let select = if options.has_predicates {
            Some(client.prepare(SELECT).await.map_err(failed)?)
        } else {
            None
        };
        let replica_at = is_replica.then(Instant::now);
        let cancel_after = (connector.server == Protocol::PostgresImpatient).then_some(timeout / 2);
        Ok(PostgresSession {
            client,
            read,
            write,
            select,
            options,
            replica_at,
            cancel_after,
            is_warned,
        })
    }

    async fn transaction(
        &self,
        attempt: &mut Attempt<'_>,
        ops: &mut [MicroOp],
    ) -> Result<(), Error> {
        let is_one_read = ops.len() == 1 || self.options.batches_reads;
        match ops {
            _ if is_one_read && !has_writes(ops) => self.read(attempt.database, ops).await,
            [op] => self.commit(attempt, self.write(attempt.database, op)).await,
            _ => {
                self.client.batch_execute("BEGIN").await?;
                self.steps(attempt.database, ops).await?;
                let commit = self.client.batch_execute("COMMIT");
                if has_writes(ops) { self.commit(attempt, commit).await } else { commit.await }
            }
        }
    }

    /// Returns whether the source account held enough.
    async fn try_transfer(
        &self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> Result<bool, Error> {
        self.client.batch_execute("BEGIN").await?;
        let mut reads = transfer.reads();
        self.steps(attempt.database, &mut reads).await?;
        let Some(mut writes) = transfer.writes(&reads) else {
            return self.client.batch_execute("ROLLBACK").await.map(|()| false);
        };
        self.steps(attempt.database, &mut writes).await?;
        self.commit(attempt, self.client.batch_execute("COMMIT")).await.map(|()| true)
    }

    async fn steps(&self, database: &str, ops: &mut [MicroOp]) -> Result<(), Error> {
        for op in ops {
            if op.is_read() {
                self.read(database, std::slice::from_mut(op)).await?;
            } else {
                self.write(database, op).await?;
            }
        }
        Ok(())
    }

    /// Fills in the results of `reads` with one statement.
    async fn read(&self, database: &str, reads: &mut [MicroOp]) -> Result<(), Error> {
        if let ([op], Some(select)) = (&mut *reads, &self.select)
            && op.action == Action::Select
        {
            let rows = self.client.query(select, &[&database, &op.key]).await?;
            let mut keys =
                rows.iter().map(|row| row.try_get(0)).collect::<Result<Vec<i64>, _>>()?;
            keys.sort_unstable();
            op.value = Value::Set(keys);
            return Ok(());
        }
        let keys: Vec<i64> = reads.iter().map(|read| read.key).collect();
        let rows = self.client.query(&self.read, &[&database, &keys]).await?;
        for read in reads {
            let row = rows.iter().find(|row| row.try_get(0).is_ok_and(|key: i64| key == read.key));
            read.value = row.map_or(Ok(Value::Nil), |row| self.value(row))?;
        }
        Ok(())
    }

    fn value(&self, row: &Row) -> Result<Value, Error> {
        if self.options.has_lists {
            row.try_get(1).map(Value::Set)
        } else {
            row.try_get(1).map(Value::Int)
        }
    }

    async fn write(&self, database: &str, op: &MicroOp) -> Result<(), Error> {
        self.client.execute(&self.write, &[&database, &op.key, &op.number()]).await.map(drop)
    }

    /// Sends a request that commits writes. An impatient client cancels it if it takes long.
    async fn commit(
        &self,
        attempt: &mut Attempt<'_>,
        request: impl Future<Output = Result<(), Error>>,
    ) -> Result<(), Error> {
        attempt.is_commit_sent = true;
        let mut request = std::pin::pin!(request);
        if let Some(cancel_after) = self.cancel_after {
            match tokio::time::timeout(cancel_after, &mut request).await {
                Ok(answer) => return answer,
                // If this fails, the answer will be missing, too.
                Err(_) => drop(self.client.cancel_token().cancel_query(NoTls).await),
            }
        }
        request.await
    }

    /// Classifies the end of a transaction, and rolls back one that the server has aborted.
    async fn finish<T>(&self, result: Result<T, Error>) -> Result<T, Failure> {
        let is_local = self.is_warned.swap(false, Ordering::Acquire) && self.cancel_after.is_none();
        let error = match result {
            Ok(_) if is_local => return Err(Failure::Unknown(NOT_REPLICATED.to_owned())),
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        if !definite::in_postgres(&error) {
            return Err(Failure::Unknown(told(&error)));
        }
        if error.code() == Some(&SqlState::READ_ONLY_SQL_TRANSACTION) {
            return Err(Failure::NotPrimary(told(&error)));
        }
        match self.client.batch_execute("ROLLBACK").await {
            Ok(()) => Err(Failure::Aborted(told(&error))),
            Err(_) => Err(Failure::Unknown(told(&error))),
        }
    }

    /// Ends the session if its replica was promoted, so that the next one writes, too.
    async fn check_role(&mut self) -> Result<(), Failure> {
        if self.replica_at.is_none_or(|seen| seen.elapsed() < ROLE_CHECK_EVERY) {
            return Ok(());
        }
        self.replica_at = Some(Instant::now());
        match is_in_recovery(&self.client).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(Failure::Unknown("the replica was promoted".to_owned())),
            Err(error) => Err(Failure::Unknown(told(&error))),
        }
    }
}

impl Session for PostgresSession {
    async fn run(&mut self, attempt: &mut Attempt<'_>, ops: &mut [MicroOp]) -> Result<(), Failure> {
        self.check_role().await?;
        let result = self.transaction(attempt, ops).await;
        self.finish(result).await
    }

    async fn transfer(
        &mut self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> Result<(), Failure> {
        let result = self.try_transfer(attempt, transfer).await;
        let is_covered = self.finish(result).await?;
        if is_covered { Ok(()) } else { Err(Failure::Aborted(OVERDRAWN.to_owned())) }
    }

    fn is_replica(&self) -> bool {
        self.replica_at.is_some()
    }
}

async fn is_in_recovery(client: &tokio_postgres::Client) -> Result<bool, Error> {
    client.query_one("SELECT pg_is_in_recovery()", &[]).await?.try_get(0)
}

/// Returns the statements that configure a session.
///
/// A lock timeout below that of the client turns a long wait into a definite error. The plan of a
/// `SELECT` is made once, and uses the index: one made for a table that is still small would scan it.
fn settings(isolation: Option<SqlIsolation>, is_replica: bool, timeout: Duration) -> String {
    let isolation = match isolation {
        Some(SqlIsolation::ReadCommitted) => "read committed",
        // A replica refuses serializable transactions.
        Some(SqlIsolation::Serializable) | None if !is_replica => "serializable",
        _ => "repeatable read",
    };
    let lock_timeout_ms = (timeout / 4).as_millis().max(1);
    format!(
        "SET default_transaction_isolation = '{isolation}'; SET lock_timeout = {lock_timeout_ms}; \
         SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; {SHOW_WARNINGS}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_is_asked_for_repeatable_read_at_most() {
        for (isolation, on_primary, on_replica) in [
            (None, "'serializable'", "'repeatable read'"),
            (Some(SqlIsolation::Serializable), "'serializable'", "'repeatable read'"),
            (Some(SqlIsolation::RepeatableRead), "'repeatable read'", "'repeatable read'"),
            (Some(SqlIsolation::ReadCommitted), "'read committed'", "'read committed'"),
        ] {
            let settings = |is_replica| settings(isolation, is_replica, Duration::from_secs(1));
            assert!(settings(false).contains(on_primary), "{isolation:?}");
            assert!(settings(true).contains(on_replica), "{isolation:?}");
        }
    }
}
