//! Votes on the next map that were lost with a disk.

use store::cluster::topology::Topology;
use store::peer::message::{Answer, Ask, AskVote, TellVote};

use super::{Fleet, cluster, eventually};

async fn prepare(fleet: &Fleet, from: usize, node: usize, round: u64) -> Result<TellVote, String> {
    let topology = Topology::of(fleet.config(1)).digest();
    let ask = Ask::Vote(AskVote { epoch: 1, round, map: None, topology });
    match fleet.ask_as_peer(from, node, ask).await {
        Ok(Answer::Vote(vote)) => Ok(vote),
        other => Err(format!("{other:?}")),
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_with_a_new_disk_keeps_the_promises_of_the_old_one() {
    let mut fleet = cluster(3, 3).await;
    for node in [1, 2] {
        assert!(
            eventually("a promise", async || prepare(&fleet, 3, node, 10).await).await.is_granted
        );
    }
    fleet.restart(&[], |_| {}).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    assert!(prepare(&fleet, 3, 1, 5).await.is_err(), "it must abstain");
    fleet.restart(&[1, 2, 3], |_| {}).await;
    assert!(!eventually("a vote", async || prepare(&fleet, 3, 1, 5).await).await.is_granted);
}
