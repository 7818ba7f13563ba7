//! A cluster of node processes in a workspace.

use std::net::SocketAddr;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use resp::Reply;
use workloads::connection::Connection;

use crate::workspace::Workspace;

const TIMEOUT: Duration = Duration::from_mins(1);

/// Nodes with the keyspaces `r`, `s` and `default`, which are killed when this is dropped.
pub(super) struct Nodes {
    pub(super) processes: Vec<Child>,
    pub(super) address: SocketAddr,
}

impl Nodes {
    /// Starts cluster `number`. The files of its first node are `cNUMBER-1.yaml` and `cNUMBER-1/`.
    pub(super) async fn start(workspace: &Workspace, number: u8, count: u16) -> Nodes {
        let [.., high, low] = std::process::id().to_be_bytes();
        let at = |port| SocketAddr::from(([127, high, low, 100 + number], port));
        let member =
            |n| format!("{{node: n{n}, client: '{}', peer: '{}'}}", at(7000 + n), at(8000 + n));
        let members = itertools::join((1..=count).map(member), ", ");
        let quorums = format!("n: {}, r: QUORUM, w: QUORUM", count.min(3));
        let start = |n| {
            let config = format!(
                "cluster: c{number}\nnode: n{n}\ndata: c{number}-{n}\nmembers: [{members}]
keyspaces: {{r: {{policy: register, {quorums}}}, s: {{policy: siblings, {quorums}}}}}
default: {{policy: lww, {quorums}}}"
            );
            workspace.write(&format!("c{number}-{n}.yaml"), &config);
            let mut command = workspace.command(&format!("node --config c{number}-{n}.yaml"));
            command.stderr(Stdio::null()).spawn().unwrap()
        };
        let nodes = Nodes { processes: (1..=count).map(start).collect(), address: at(7001) };
        for n in 1..=count {
            until_ok(at(7000 + n), &[vec!["PING".to_owned()]]).await;
        }
        nodes
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

/// Repeats requests until all succeed.
pub(super) async fn until_ok(address: SocketAddr, requests: &[Vec<String>]) -> Vec<Reply> {
    let start = Instant::now();
    loop {
        let replies = match Connection::open(address, TIMEOUT).await {
            Ok(mut it) => it.pipeline(requests).await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        match replies {
            Ok(replies) if !replies.iter().any(|it| matches!(it, Reply::Error(_))) => {
                return replies;
            }
            other => assert!(start.elapsed() < TIMEOUT, "{address}: {other:?}"),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
