//! `KV.REPAIR`: compares with other replicas, and replies when that is finished.

use resp::Reply;

use super::front::ClientHandler;
use crate::client::command::RepairScope;
use crate::cluster::ring::NodeId;
use crate::replication::anti_entropy::{Repair, Tally};
use crate::replication::replica::ReplicaError;

impl ClientHandler {
    pub(super) async fn repair(&self, scope: RepairScope) -> Reply {
        let mut others = self.anti_entropy.replicas();
        let RepairScope::With(name) = scope else {
            let repair = self.repair_all(others, scope == RepairScope::AcceptLoss).await;
            return repair.map_or_else(|why| Reply::Error(format!("UNREPAIRED {why}")), reply);
        };
        others.retain(|other| other.as_str() == name);
        if others.is_empty() {
            let known: String = name.chars().take(NodeId::LEN_MAX).collect();
            return Reply::Error(format!("ERR no other replica is called '{known}'"));
        }
        reply(self.anti_entropy.repair(others).await)
    }

    /// Verifies the files first, because the trees are built from a summary and cover corrupt records too.
    async fn repair_all(&self, others: Vec<NodeId>, accepts_loss: bool) -> Result<Repair, String> {
        let replica = &self.coordinator.replica;
        self.repairer.verify().await?;
        if replica.is_repairing() {
            // An earlier exchange would not count.
            tokio::time::sleep(replica.longest_deadline()).await;
        }
        let repair = self.anti_entropy.repair(others).await;
        self.repairer.step(accepts_loss).await.map_err(|error| error.to_string())?;
        let remaining = replica.remaining_losses();
        let awaited: Vec<&str> = remaining.awaited.iter().map(NodeId::as_str).collect();
        if !awaited.is_empty() {
            return Err(format!("keys that corruption has taken wait for {}", awaited.join(", ")));
        }
        if remaining.unrepairable.is_empty() {
            Ok(repair)
        } else {
            Err(ReplicaError::Unrepairable.to_string())
        }
    }
}

/// The result with each node, or the errors.
fn reply(repair: Repair) -> Reply {
    let (mut done, mut failures) = (Vec::new(), Vec::new());
    for (node, result) in repair {
        match result {
            Ok(tally) => done.push((Reply::bulk(node.as_str()), counts(&tally))),
            Err(why) => failures.push(format!("{node}: {why}")),
        }
    }
    if failures.is_empty() {
        return Reply::Map(done);
    }
    Reply::Error(format!("UNREPAIRED {}", failures.join("; ")))
}

fn counts(tally: &Tally) -> Reply {
    let count = |(name, count): (&str, u64)| {
        (Reply::bulk(name), Reply::Integer(i64::try_from(count).unwrap_or(i64::MAX)))
    };
    Reply::Map(tally.all().map(count).into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::CallError;
    use crate::replication::anti_entropy::SessionError;

    #[test]
    fn one_node_out_of_reach_makes_it_an_error_that_names_it() {
        let node = |name: &str| NodeId::new(name).unwrap();
        let lost = SessionError::Call(CallError::NotConnected);
        let repair = Repair::from([
            (node("n2"), Ok(Tally { sent: 3, ..Tally::default() })),
            (node("n3"), Err(lost.into())),
        ]);
        assert_eq!(reply(repair), Reply::Error("UNREPAIRED n3: not connected".to_owned()));
    }
}
