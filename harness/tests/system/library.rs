//! Uses schism as a library: a target in Rust with membership changes, and runs from a test.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use checker::{Budget, Verdict};
use harness::api::{
    Capability, Launch, NodeContext, ReplicaState, Replicas, Runner, Target, TargetInfo,
    async_trait,
};
use plan::Plan;
use plan::targets::membership::{Change, ChangeError, Member, MembershipApi, MembershipView};
use workloads::{RegisterOptions, Workload, WorkloadOptions};

use crate::faults::custom::schism;
use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has};

/// Servers that share no data. Their list of members is in the harness's process.
pub(crate) struct Standalone(Mutex<MembershipView>);

impl Default for Standalone {
    fn default() -> Standalone {
        Standalone(Mutex::new(MembershipView::new(0, ["n1", "n2", "n3"].map(str::to_owned))))
    }
}

impl Target for Standalone {
    fn describe(&self, _: &[String]) -> TargetInfo {
        let mut info = TargetInfo::new("standalone", Arc::new(harness::api::StoreDriver));
        info.capabilities = vec![Capability::Digests];
        info
    }

    fn launch(&self, _: &Plan, node: &NodeContext) -> Result<Launch> {
        let (data, address) = (node.data.display(), node.address);
        let member = format!("{{ node: n, client: '{address}', peer: '127.0.0.1:0' }}");
        let config = format!(
            "{{ cluster: c, node: n, data: '{data}', members: [{member}], insecure: true }}"
        );
        let path = node.directory.join("server.yaml").display().to_string();
        let mut launch = Launch::new([SCHISM, "node", "--config", &path]);
        launch.files.insert("server.yaml".to_owned(), config);
        launch.program = Some(launch.command[0].clone());
        Ok(launch)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        Some(self)
    }
}

#[async_trait]
impl Replicas for Standalone {
    async fn state(&self, _: &NodeContext, _: Duration) -> Result<ReplicaState> {
        let mut state = ReplicaState::default();
        state.digests.push(("shared keys".to_owned(), "none".to_owned()));
        Ok(state)
    }
}

#[async_trait]
impl MembershipApi for Standalone {
    async fn view(&self, node: &NodeContext, timeout: Duration) -> Result<MembershipView> {
        self.ready(node, timeout).await.map(|()| self.0.lock().unwrap().clone())
    }

    async fn request(
        &self,
        _: &NodeContext,
        change: &Change,
        _: Duration,
    ) -> Result<(), ChangeError> {
        let mut view = self.0.lock().unwrap();
        view.epoch += 1;
        match change {
            Change::Join { node, replaces } => {
                view.members.retain(|name, _| Some(name) != replaces.as_ref());
                view.members.insert(node.clone(), Member::default())
            }
            Change::Leave { node } | Change::Remove { node, .. } => view.members.remove(node),
            Change::Reweigh { .. } => unreachable!("{change:?}"),
        };
        Ok(())
    }
}

#[test]
#[ignore = "slow tier"]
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
    let runner = Runner::new(SCHISM, workspace.path("runs"));
    runner.run("good.yaml", 1).unwrap().assert_valid();
    let invalid = runner.run("stale-reads", 1).unwrap();
    assert_eq!(invalid.verdict, Verdict::Invalid);
    assert!(invalid.directory.join("plan.yaml").is_file());
    let panic = std::panic::catch_unwind(|| invalid.assert_valid()).unwrap_err();
    assert_has(panic.downcast_ref::<String>().unwrap(), "stale read");
    assert_has(&runner.run("missing.yaml", 1).unwrap_err().to_string(), "missing.yaml");
    assert!(Runner::new("false", workspace.path("runs")).run("smoke", 1).is_err());
}

/// Returns a suite with one node of `target`.
fn suite(target: &str, workload: &str) -> String {
    format!(
        "{{ suite: s, cluster: {{ nodes: 1, target: {target} }}, workloads: [{{ workload: {{ {workload}: {{}} }}, clients: 1 }}], \
         phases: {{ warm-up: 1s, faults: 0s, recovery: 0s, quiesce: 1s }} }}"
    )
}

#[test]
fn a_target_that_ignores_the_selected_build_does_not_run() {
    require::namespaces();
    let workspace = Workspace::new();
    workspace.write("s.yaml", &suite("{ like: standalone, program: /bin/false }", "register"));
    assert_has(&schism(&workspace, "run s.yaml", 255).err, "and not /bin/false");
}

/// A write, and a compare-and-set that wrongly reports a mismatch.
const FALSE_MISMATCH: &str = r#"{"time":1,"process":0,"type":"invoke","f":"write","key":"cas-register:0","value":1}
{"time":2,"process":0,"type":"ok","f":"write","key":"cas-register:0","value":1}
{"time":3,"process":0,"type":"invoke","f":"cas","key":"cas-register:0","value":[1,2]}
{"time":4,"process":0,"type":"ok","f":"cas","key":"cas-register:0","value":false}
"#;

#[test]
fn an_invalid_run_gets_no_certificate_of_validity() {
    let workspace = Workspace::new();
    workspace.write("s.yaml", &suite("etcd", "cas-register"));
    workspace.write("plan.yaml", &schism(&workspace, "run s.yaml --plan-only", 0).out);
    workspace.write("history.jsonl", FALSE_MISMATCH);
    schism(&workspace, "check .", 1);
    assert_has(&schism(&workspace, "check . --certificate c.json", 254).err, "no certificate");
    assert!(!workspace.path("c.json").exists());
}

#[derive(Clone, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
struct OwnRegisters {}

impl WorkloadOptions for OwnRegisters {
    const NAME: &str = "own";
    const SUMMARY: &str = "Registers.";

    fn build(&self) -> Arc<dyn Workload> {
        RegisterOptions::default().build()
    }
}

#[test]
fn a_key_outside_all_keyspaces_makes_the_run_unknown() {
    workloads::registry::register::<OwnRegisters>();
    let suite = plan::suite::Suite::parse("s.yaml", &suite("etcd", "own")).unwrap();
    let history = checker::History::parse(FALSE_MISMATCH.as_bytes()).unwrap();
    let findings =
        run::checking::derive_findings(&Plan::resolve(suite, 1), &history, &Budget::default());
    let stray = findings.iter().find(|it| it.summary.contains("`cas-register:0` was not checked"));
    assert_eq!(stray.unwrap().verdict(), Verdict::Unknown);
}
