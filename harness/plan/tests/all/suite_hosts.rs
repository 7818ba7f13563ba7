//! Tests how the remote hosts of a suite are parsed, validated and written to plans.

use plan::suite::hosts::*;
use plan::suite::{EmbeddedSuite, Suite};

/// Parses the suite `stale-reads`, which has three nodes, with these hosts and one more fault.
fn parse(hosts: &str, fault: &str) -> Result<Suite, String> {
    let text = EmbeddedSuite::named("stale-reads").unwrap().text;
    let text = text.replace("  nodes: 3\n", &format!("  nodes: 3\n  hosts: {{ {hosts} }}\n"));
    Suite::parse("suite.yaml", &(text + fault)).map_err(|error| error.to_string())
}

#[test]
fn hosts_survive_the_plan_file() {
    let hosts = "n1: ssh://me@10.0.0.11:2222, n2: { via: kubectl:pod/db, options: [-n, test] }, \
                     n3: { via: [podman, exec, -i, db], sudo: true, address: 10.0.0.3 }";
    let suite = parse(hosts, "").unwrap();
    assert_eq!(suite.cluster.hosts["n1"].via, Via::Ssh("me@10.0.0.11:2222".to_owned()));
    assert_eq!(suite.cluster.hosts["n3"].via.to_string(), "podman exec -i db");
    let written = serde_yaml::to_string(&suite).unwrap();
    assert_eq!(Suite::parse("plan.yaml", &written).unwrap(), suite);
}

#[test]
fn each_mistake_of_a_list_of_hosts_is_named() {
    for (third, expected) in [
        ("n3: db3", "`db3` names no host; expected ssh://"),
        ("n3: ssh://-oPort=1", "names no host"),
        ("n3: ssh://me@-x", "names no host"),
        ("n3: ssh://db/data", "names no host"),
        ("n3: ssh://db:abc", "names no host"),
        ("n3: docker://web", "names no host"),
        ("n3: 'docker:'", "names no host"),
        ("n3: docker:a", "is the host of n1 already"),
        ("n4: docker:d", "there is no node `n4`"),
        ("", "names no host for n3"),
        ("n3: { via: [] }", "names no command"),
        ("n3: { via: [x], options: [y] }", "belong in the command"),
        ("n3: { via: docker:c, directory: data }", "must be an absolute path"),
        ("n3: { via: docker:c, root: true }", "root"),
    ] {
        let error = parse(&format!("n1: docker:a, n2: docker:b, {third}"), "").unwrap_err();
        assert!(error.contains(expected), "{third}: {error}");
    }
}

#[test]
fn a_fault_that_needs_one_machine_is_refused() {
    let hosts = "n1: docker:a, n2: docker:b, n3: docker:c";
    let error = parse(hosts, "  - swap-disks: { at: 1s, lasting: 1s }\n").unwrap_err();
    assert!(error.contains("`swap-disks` needs all nodes on this machine"), "{error}");
}
