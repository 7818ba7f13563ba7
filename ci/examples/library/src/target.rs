//! How a node of the server is started.

use std::sync::Arc;

use harness::plan::Plan;
use harness::targets::{Launch, NodeContext, Target};
use workloads::Driver;

use crate::client::CounterDriver;

pub struct CounterServer {
    pub is_fixed: bool,
}

impl Target for CounterServer {
    fn name(&self) -> &str {
        if self.is_fixed { "counter-fixed" } else { "counter" }
    }

    fn launch(&self, _: &Plan, node: &NodeContext) -> anyhow::Result<Launch> {
        let program = std::env::current_exe()?.with_file_name("counter-server");
        let mut launch = Launch::new([
            program.display().to_string(),
            node.address.to_string(),
            node.data.display().to_string(),
        ]);
        launch.command.extend(self.is_fixed.then(|| "--fixed".to_owned()));
        Ok(launch)
    }

    fn driver(&self) -> Arc<dyn Driver> {
        Arc::new(CounterDriver)
    }
}
