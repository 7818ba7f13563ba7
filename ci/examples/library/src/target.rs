//! How a node of the server is started.

use std::sync::Arc;

use harness::api::{Launch, NodeContext, NodeGroup, Plan, Target, TargetInfo};

use crate::client::CounterDriver;

pub struct CounterServer {
    pub is_fixed: bool,
}

impl Target for CounterServer {
    /// The first node holds the counters. Any others are proxies, and clients then use only these.
    fn describe(&self, nodes: &[String]) -> TargetInfo {
        let name = if self.is_fixed { "counter-fixed" } else { "counter" };
        let mut info = TargetInfo::new(name, Arc::new(CounterDriver));
        let (first, others) = nodes.split_at(1);
        let mut storage = NodeGroup::new("storage", first);
        storage.serves_clients = others.is_empty();
        info.groups.push(storage);
        info.groups.extend((!others.is_empty()).then(|| NodeGroup::new("proxy", others)));
        info
    }

    fn launch(&self, _: &Plan, node: &NodeContext) -> anyhow::Result<Launch> {
        let program = std::env::current_exe()?.with_file_name("counter-server");
        let mut launch = Launch::new([
            program.display().to_string(),
            node.address.to_string(),
            node.data.display().to_string(),
        ]);
        launch.command.extend(self.is_fixed.then(|| "--fixed".to_owned()));
        if node.group().name == "proxy" {
            launch.command.push(format!("--proxy={}", node.nodes[0].address));
        }
        launch.fail_on_log = vec!["^error: ".to_owned()];
        Ok(launch)
    }
}
