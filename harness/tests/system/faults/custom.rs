//! Adds faults through the public interface, as another crate does.

use std::process::ExitCode;
use std::{env, fs, panic};

use anyhow::{Result, bail};
use faults::{CustomFault, Evidence, Injection, register};
use plan::Plan;
use plan::suite::Suite;
use plan::targets::Capability;
use serde::Deserialize;

use crate::workspace::{Printed, Workspace, assert_has, expect};

/// Makes the test binary act as `schism` with the fault `touch` and the target `standalone`.
pub(crate) const AS_SCHISM: &str = "SCHISM_TEST_CUSTOM_FAULT";

pub(crate) fn main() -> ExitCode {
    register::<Touch>();
    harness::api::register_target(crate::library::Standalone::default());
    workloads::registry::register::<crate::verdicts::own_checkers::Mailbox>();
    harness::api::run_cli().into()
}

#[derive(Deserialize)]
struct Touch {
    outcome: Outcome,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Outcome {
    Effect(u32),
    Nothing,
    Error,
}

impl CustomFault for Touch {
    const NAME: &str = "touch";
    const DESCRIPTION: &str = "Connects to a node.";

    async fn inject(&mut self, injection: Injection<'_>) -> Result<Evidence> {
        tokio::net::TcpStream::connect(injection.addresses()[0]).await?;
        match self.outcome {
            Outcome::Effect(size) => Ok(Evidence::effect("size", size)),
            Outcome::Nothing => Ok(Evidence::default()),
            Outcome::Error => bail!("out of order"),
        }
    }

    async fn heal(&mut self, injection: Injection<'_>) -> Result<Evidence> {
        fs::write("healed", injection.nodes.concat())?;
        Ok(Evidence::default().with("healed", true))
    }
}

/// A fault without options, for targets with a leader.
#[derive(Deserialize)]
struct Named<const INDEX: usize>;

impl<const INDEX: usize> CustomFault for Named<INDEX> {
    const NAME: &str = ["step-down", "kill", "touch", "Step down"][INDEX];
    const DESCRIPTION: &str = "Never runs.";
    const REQUIRES: &[Capability] = &[Capability::Leader];

    async fn inject(&mut self, _: Injection<'_>) -> Result<Evidence> {
        unreachable!()
    }

    async fn heal(&mut self, _: Injection<'_>) -> Result<Evidence> {
        unreachable!()
    }
}

#[track_caller]
pub(crate) fn schism(workspace: &Workspace, line: &str, code: i32) -> Printed {
    let mut command = workspace.program(env::current_exe().unwrap());
    expect(command.env(AS_SCHISM, "1").args(line.split(' ')), code)
}

fn workspace_with(outcome: &str) -> Workspace {
    let workspace = Workspace::new();
    let suite = workspace.read("good.yaml").replace("faults: 0s", "faults: 300ms");
    let fault = format!("touch: {{ outcome: {outcome}, at: 0s, lasting: 100ms }}");
    workspace.write("good.yaml", &format!("{suite}faults:\n  - {fault}\n"));
    workspace
}

#[test]
fn a_custom_fault_is_listed_injected_healed_and_replayed() {
    let workspace = workspace_with("{ effect: 7 }");
    assert_has(&schism(&workspace, "faults touch", 0).out, Touch::DESCRIPTION);
    assert_has(&schism(&workspace, "schema", 0).out, Touch::DESCRIPTION);
    for line in ["run good.yaml", "replay runs/good/latest"] {
        schism(&workspace, line, 0);
        assert_eq!(workspace.read("healed"), "n1");
        fs::remove_file(workspace.path("healed")).unwrap();
        let history = workspace.read("runs/good/latest/history.jsonl");
        assert_has(&history, r#""healed":true"#);
        assert_has(&history, r#""size":7"#);
    }
}

#[test]
fn a_custom_fault_without_an_effect_makes_the_run_unknown() {
    assert_has(&schism(&workspace_with("nothing"), "run good.yaml", 2).out, "no evidence");
}

#[test]
fn a_custom_fault_that_fails_is_healed_and_gives_no_verdict() {
    let workspace = workspace_with("error");
    let error = schism(&workspace, "run good.yaml", 255).err;
    assert_has(&error, "failed to inject the fault `touch`: out of order");
    assert_eq!(workspace.read("healed"), "n1");
}

const SUITE: &str = "\
suite: custom
cluster: { nodes: 3, target: etcd, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: {} }, clients: 1 }]
phases: { warm-up: 1s, faults: 20s, recovery: 1s, quiesce: 1s }
faults:
  - touch:
      at: 1s
      lasting: 1s
      at-once: majority
      outcome: { effect: 7 }
  - step-down: { nodes: leader, at: 5s, lasting: 2s }
";

#[test]
fn a_mistake_in_a_custom_fault_is_reported_with_its_line() {
    register::<Touch>();
    register::<Named<0>>();
    for (from, to, line, message) in [
        ("touch", "torch", 6, "`touch`, `step-down`"),
        ("outcome: { effect: 7 }", "", 7, "touch: missing field `outcome`"),
        ("at: 1s", "at: 1m", 7, "longer than the faults phase"),
        ("lasting: 1s", "lasting: soon", 8, "a duration is a number"),
        ("at-once: majority", "nodes: [n9]", 9, "there is no node `n9`"),
        ("at-once", "at-ones", 9, "unknown field `at-ones`"),
        ("effect: 7", "effect: big", 10, "touch.outcome: invalid type"),
        ("nodes: leader", "force: true", 11, "unknown field `force`"),
        ("target: etcd,", "", 11, "`step-down` needs a target with a leader"),
    ] {
        let error = Suite::parse("custom.yaml", &SUITE.replace(from, to)).unwrap_err();
        assert_has(&error.to_string(), message);
        assert_eq!(error.line(), line, "{error}");
    }
}

#[test]
fn a_plan_keeps_the_nodes_and_options_of_custom_faults() {
    register::<Touch>();
    register::<Named<0>>();
    let mut plan = Plan::resolve(Suite::parse("custom.yaml", SUITE).unwrap(), 1);
    assert_eq!(plan.faults[0].act.nodes.len(), 2);
    assert!(plan.faults[1].leader.is_some());
    assert_eq!(Plan::parse("plan.yaml", &serde_yaml::to_string(&plan).unwrap()).unwrap(), plan);
    plan.suite.faults.clear();
    let edited = serde_yaml::to_string(&plan).unwrap().replace("effect: 7", "effect: big");
    assert_has(&Plan::parse("plan.yaml", &edited).unwrap_err().to_string(), "act.touch.outcome");
}

#[test]
fn a_name_must_be_plain_and_belong_to_one_type() {
    register::<Touch>();
    register::<Touch>();
    for register in [register::<Named<1>>, register::<Named<2>>, register::<Named<3>>] {
        assert!(panic::catch_unwind(register).is_err());
    }
}
