//! Uses schism as a library: a target in Rust with membership changes, and runs from a test.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use checker::Verdict;
use harness::Runner;
use harness::plan::Plan;
use harness::targets::membership::{Change, ChangeError, Member, MembershipApi, View};
use harness::targets::{Launch, NodeContext, Target};
use workloads::{BoxFuture, Driver, Speaks};

use crate::faults::custom::schism;
use crate::require;
use crate::workspace::{Workspace, assert_has};

/// Servers that share no data. Their list of members is in the harness's process.
pub(crate) struct Standalone(Mutex<View>);

impl Default for Standalone {
    fn default() -> Standalone {
        Standalone(Mutex::new(View::new(0, ["n1", "n2", "n3"].map(str::to_owned))))
    }
}

impl Target for Standalone {
    fn name(&self) -> &'static str {
        "standalone"
    }

    fn launch(&self, _: &Plan, node: &NodeContext) -> Result<Launch> {
        let (data, address) = (node.data.display(), node.address);
        let member = format!("{{ node: n, client: '{address}', peer: '127.0.0.1:0' }}");
        let config = format!("{{ cluster: c, node: n, data: '{data}', members: [{member}] }}");
        let path = node.home.join("server.yaml").display().to_string();
        let mut launch = Launch::new([env!("CARGO_BIN_EXE_schism"), "node", "--config", &path]);
        launch.files.insert("server.yaml".to_owned(), config);
        Ok(launch)
    }

    fn driver(&self) -> Arc<dyn Driver> {
        Arc::new(Speaks::Schism)
    }

    fn capabilities(&self) -> Vec<harness::targets::Capability> {
        vec![harness::targets::Capability::Digests]
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        Some(self)
    }
}

impl MembershipApi for Standalone {
    fn view<'a>(&'a self, node: &'a NodeContext, timeout: Duration) -> BoxFuture<'a, Result<View>> {
        Box::pin(
            async move { self.ready(node, timeout).await.map(|()| self.0.lock().unwrap().clone()) },
        )
    }

    fn request(
        &self,
        _: &NodeContext,
        change: &Change,
        _: Duration,
    ) -> BoxFuture<'_, Result<(), ChangeError>> {
        let mut view = self.0.lock().unwrap();
        view.epoch += 1;
        match change {
            Change::Join { node, replaces } => {
                view.members.retain(|name, _| Some(name) != replaces.as_ref());
                view.members.insert(node.clone(), Member::default())
            }
            Change::Leave { node } | Change::Remove { node, .. } => view.members.remove(node),
            other => unreachable!("{other:?}"),
        };
        Box::pin(async { Ok(()) })
    }
}

#[test]
fn members_of_another_target_change() {
    require::namespaces();
    let workspace = Workspace::new();
    for (fault, evidence) in [
        ("join: { nodes: [n4]", r#""node":"n4""#),
        ("leave: { nodes: [n3]", "SIGKILL"),
        ("remove: { nodes: [n3]", "SIGKILL"),
        ("replace: { nodes: [n3]", r#""node":"n4""#),
    ] {
        let suite = format!(
            "suite: members
cluster: {{ nodes: 4, spares: 1, target: standalone }}
workloads:
  - {{ workload: {{ register: {{ checkers: [linearizability] }} }}, clients: 1, rate: 50, placement: {{ nodes: [n1] }} }}
phases: {{ warm-up: 200ms, faults: 2s, recovery: 0s, quiesce: 30s }}
faults: [{{ {fault}, at: 0s, lasting: 2s }} }}]"
        );
        workspace.write("members.yaml", &suite);
        schism(&workspace, "run members.yaml", 0);
        let history = workspace.read("runs/members/latest/history.jsonl");
        assert_has(&history, r#""epoch after":1"#);
        assert_has(&history, evidence);
    }
}

#[test]
fn a_runner_returns_verdicts_and_an_error_without_one() {
    let workspace = Workspace::new();
    std::env::set_current_dir(workspace.path("")).unwrap();
    let runner = Runner::new(env!("CARGO_BIN_EXE_schism"), workspace.path("runs"));
    runner.run("good.yaml", 1).unwrap().assert_valid();
    let invalid = runner.run("stale-reads", 1).unwrap();
    assert_eq!(invalid.verdict, Verdict::Invalid);
    assert!(invalid.directory.join("plan.yaml").is_file());
    let panic = std::panic::catch_unwind(|| invalid.assert_valid()).unwrap_err();
    assert_has(panic.downcast_ref::<String>().unwrap(), "stale read");
    assert_has(&runner.run("missing.yaml", 1).unwrap_err().to_string(), "missing.yaml");
    assert!(Runner::new("false", workspace.path("runs")).run("smoke", 1).is_err());
}
