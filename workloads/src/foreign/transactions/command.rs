//! Transactions by a program of the user: two more messages of its [protocol](crate::foreign::command).
//!
//! ```text
//! -> {"type":"txn","msg_id":1,"key":"append:all","txn":[["append",1,7],["r",2,null]]}
//! <- {"type":"txn_ok","in_reply_to":1,"txn":[["append",1,7],["r",2,[4,6]]]}
//! -> {"type":"transfer","msg_id":2,"key":"bank:all","from":0,"to":3,"amount":5,"initial_balance":100}
//! <- {"type":"transfer_ok","in_reply_to":2}
//! ```
//!
//! A bank is read by a `txn`. Both messages have a field `isolation` if the suite names one.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use checker::Value;
use serde_json::json;

use super::{Attempt, Failure, Session, TransactionConnector, has_writes};
use crate::client::Client as _;
use crate::foreign::command::{BrokenClient, CommandClient, CommandConnector, Reply};
use crate::transactions::micro_op::{self, Action, MicroOp};
use crate::transactions::{SqlIsolation, Transfer};

pub(super) struct CommandSession {
    program: CommandClient,
    has_lists: bool,
    isolation: Option<SqlIsolation>,
    broken: Option<BrokenClient>,
}

impl CommandSession {
    pub(super) async fn open(
        connector: &TransactionConnector,
        command: &CommandConnector,
        address: SocketAddr,
        timeout: Duration,
    ) -> io::Result<CommandSession> {
        let program = command.open(address, timeout).await?;
        let (has_lists, isolation) = (connector.options.has_lists, connector.options.isolation);
        Ok(CommandSession { program, has_lists, isolation, broken: None })
    }

    async fn request(
        &mut self,
        name: &str,
        mut fields: serde_json::Value,
    ) -> Result<Reply, Failure> {
        if let Some(isolation) = self.isolation {
            fields["isolation"] = json!(isolation);
        }
        let reply = self.program.request(name, fields).await.map_err(|it| self.give_up(it))?;
        match reply.error() {
            None => Ok(reply),
            Some((error, true)) if self.program.should_switch_node() => {
                Err(Failure::NotPrimary(error))
            }
            Some((error, true)) if reply.reconnect => Err(Failure::Disconnected(error)),
            Some((said, true)) => Err(Failure::Aborted(said)),
            Some((said, false)) => Err(Failure::Unknown(said)),
        }
    }

    fn give_up(&mut self, broken: BrokenClient) -> Failure {
        Failure::Unknown(self.broken.insert(broken).to_string())
    }

    /// Whether `answered` is the step `asked`, with a result that a key of this workload can hold.
    fn answers(&self, asked: &MicroOp, answered: &MicroOp) -> bool {
        let fits = match &answered.value {
            value if !asked.is_read() => *value == asked.value,
            value if asked.action == Action::Select => matches!(value, Value::Set(_)),
            Value::Nil => true,
            Value::Int(_) => !self.has_lists,
            Value::Set(_) => self.has_lists,
            _ => false,
        };
        fits && (asked.action, asked.key) == (answered.action, answered.key)
    }
}

impl Session for CommandSession {
    async fn run(&mut self, attempt: &mut Attempt<'_>, ops: &mut [MicroOp]) -> Result<(), Failure> {
        attempt.is_commit_sent = has_writes(ops);
        let asked = json!(micro_op::encode(ops.to_vec()));
        let reply = self.request("txn", json!({"key": attempt.database, "txn": asked})).await?;
        let answered = micro_op::decode(&reply.txn).unwrap_or_default();
        let is_complete = answered.len() == ops.len();
        if !is_complete || !ops.iter().zip(&answered).all(|(op, it)| self.answers(op, it)) {
            let results = if self.has_lists { "a list of numbers" } else { "a number" };
            let has_select = ops.iter().any(|op| op.action == Action::Select);
            let selects = if has_select { ", and each select with a list of keys" } else { "" };
            return Err(self.give_up(self.program.blame(format!(
                "replied to {asked} with the `txn` {}, where the same steps were expected, each read \
                 with {results} or null{selects}",
                json!(reply.txn)
            ))));
        }
        ops.clone_from_slice(&answered);
        Ok(())
    }

    async fn transfer(
        &mut self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> Result<(), Failure> {
        attempt.is_commit_sent = true;
        let Transfer { accounts, from, to, amount } = transfer;
        let fields = json!({
            "key": attempt.database, "from": from, "to": to, "amount": amount,
            "initial_balance": accounts.initial_balance,
        });
        self.request("transfer", fields).await.map(drop)
    }

    fn broken(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}
