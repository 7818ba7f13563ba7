//! Parses the YAML in the manual, and runs its snapshot test.
//!
//! The label of a code block says what it holds: `yaml` a suite or a part of one, `yaml node` the
//! configuration of a node, `yaml bench` a benchmark, `yaml crash` a crash test, and `yaml other` anything else.

use anyhow::{Context, Result, bail};
use plan::suite::Suite;
use serde_yaml::{Mapping, Value};

use super::{Page, check_pages};
use crate::workspace::{SCHISM, Workspace, assert_has, project};

/// Supplies the keys that an example leaves out.
const DEFAULT_SUITE: &str = "
suite: example
cluster: { nodes: 5, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: {} }, clients: 2 }]
phases: { warm-up: 1s, faults: 2m, recovery: 1s, quiesce: 1m }";
const DATA_CENTRES: &str = "
nodes: 6
datacentres: { east: [n1, n2], west: [n3, n4], north: [n5, n6] }
keyspaces: { register: { policy: register, n: 2, r: QUORUM, w: QUORUM } }";

fn parse_suite(example: Value) -> Result<()> {
    let mut suite: Mapping = serde_yaml::from_str(DEFAULT_SUITE)?;
    match example {
        Value::Mapping(keys) => suite.extend(keys),
        list if list[0].get("workload").is_some() => suite["workloads"] = list,
        list => {
            let topology =
                if list[0].get("lose-datacentre").is_some() { DATA_CENTRES } else { "spares: 1" };
            let cluster = suite["cluster"].as_mapping_mut().unwrap();
            cluster.extend(serde_yaml::from_str::<Mapping>(topology)?);
            if list[0].get("crash-point").is_some() {
                *cluster = serde_yaml::from_str("{ nodes: 3, target: etcd }")?;
            }
            suite.insert("faults".into(), list);
        }
    }
    Suite::parse("example", &serde_yaml::to_string(&suite)?)?;
    Ok(())
}

fn parse(label: &str, code: &str) -> Result<()> {
    let mut example: Value = serde_yaml::from_str(code)?;
    match label {
        "yaml" => parse_suite(example),
        "yaml node" => Ok(serde_yaml::from_str::<store::Config>(code).map(drop)?),
        "yaml bench" => {
            example.as_mapping_mut().and_then(|it| it.remove("bench")).context("no key `bench`")?;
            parse_suite(example)
        }
        "yaml crash" => {
            let entries = crash::Commands::parse(code)?.known_failures;
            Ok(entries.iter().try_for_each(|it| it.validate(false))?)
        }
        "yaml other" => Ok(()),
        _ => bail!("unknown label `{label}`"),
    }
}

#[test]
fn every_yaml_example_parses() {
    check_pages(|page| {
        let blocks = page.blocks.iter().filter(|(label, _)| label.starts_with("yaml"));
        blocks
            .filter_map(|(label, code)| Some(format!("{:#}\n{code}", parse(label, code).err()?)))
            .collect()
    });
}

#[test]
#[ignore = "slow tier"]
fn a_live_run_matches_the_snapshot_in_the_guide() {
    let here = Workspace::new();
    let runner = harness::api::Runner::new(SCHISM, here.path("runs"));
    let suite = here.schism("suites stale-reads", 0).out;
    let mut suite: Value = serde_yaml::from_str(&suite).unwrap();
    suite["workloads"][0]["workload"]["register"]["checkers"] = vec!["stale-reads"].into();
    here.write("suite.yaml", &serde_yaml::to_string(&suite).unwrap());
    let run = runner.run(here.path("suite.yaml"), 1).unwrap();

    let snapshot =
        serde_json::to_string_pretty(&run.normalized().only_anomalies(&["stale read"])).unwrap();
    assert_has(
        Page::read(project("docs/guides/snapshots.md")).blocks("json").next().unwrap(),
        &snapshot,
    );
    let printed = here.schism(&format!("check --normalized {}", run.directory.display()), 1).out;
    assert_eq!(printed.trim(), serde_json::to_string_pretty(&run.normalized()).unwrap());
}
