//! Votes on the next map that were lost with a disk.

use std::sync::Arc;

use store::cluster::map::ClusterMap;
use store::cluster::topology::Topology;
use store::peer::frame::Hello;
use store::peer::message::{Answer, Ask, AskVote, Done, TellMap, TellVote};
use store::peer::{Handler, listen};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::{Fleet, cluster, eventually};

/// Higher than the boot numbers with which rounds begin.
const HIGH_ROUND: u64 = 1 << 60;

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

/// A member of a release that votes but reports no status. It has accepted this map in [`HIGH_ROUND`].
struct EarlierRelease(String);

impl Handler for EarlierRelease {
    fn judge(&self, _: &Hello) -> Option<String> {
        None
    }

    async fn handle(&self, _: &str, ask: Ask) -> Answer {
        match ask {
            Ask::Ping(_) => Answer::Done(Done {}),
            Ask::Map(_) => Answer::Map(TellMap::default()),
            Ask::Vote(ask) => {
                let map = (ask.round > HIGH_ROUND).then(|| self.0.clone());
                Answer::Vote(TellVote {
                    is_granted: map.is_some(),
                    round: HIGH_ROUND,
                    by: "n2".to_owned(),
                    map,
                })
            }
            _ => Answer::refused("ERR not needed here"),
        }
    }
}

#[tokio::test]
async fn a_node_with_a_new_disk_takes_over_the_votes_of_an_earlier_release() {
    let mut fleet = Fleet::prepare(2, "").await;
    let members = fleet.config(2).members.clone();
    let listener = TcpListener::bind(members[1].peer).await.unwrap();
    let map =
        serde_yaml::to_string(&ClusterMap { epoch: 1, ..ClusterMap::first(members) }).unwrap();
    tokio::spawn(listen(listener, Arc::new(EarlierRelease(map.clone())), CancellationToken::new()));
    fleet.begin(1).await;
    let vote =
        async |round| eventually("a vote", async || prepare(&fleet, 2, 1, round).await).await;
    assert!(!vote(HIGH_ROUND - 1).await.is_granted);
    assert_eq!(vote(2 * HIGH_ROUND).await.map, Some(map));
}
