//! Hosts that cannot take a node are refused with the cause, before any node starts.

use std::fs;
use std::net::TcpListener;

use plan::suite::EmbeddedSuite;

use super::lab::Lab;
use super::verdicts::SHORT;
use crate::require;

/// Requires that `stale-reads` is refused on `hosts` with the `expected` message.
fn assert_refused(lab: &Lab, hosts: &[String], expected: &str) {
    let (code, printed) = lab.run(EmbeddedSuite::named("stale-reads").unwrap().text, hosts);
    assert_eq!(code, Some(255), "{printed}");
    assert!(printed.contains(expected), "{expected} is not in {printed}");
    let log = fs::read_to_string(lab.path("runs/stale-reads/latest/nodes/n1/node.log"));
    assert_eq!(log.unwrap(), "", "a node was started");
}

/// Returns how a suite names the machine at `path`, reached by a command that ends with `more`.
fn via_command(lab: &Lab, path: &str, more: &str) -> String {
    let cache = lab.path("host's home 1/.cache");
    format!(
        "{{ via: [nsenter, --net={path}, env, \"XDG_CACHE_HOME={}\", {more}] }}",
        cache.display()
    )
}

#[test]
#[ignore = "slow tier"]
fn a_host_whose_port_is_taken_is_refused() {
    let lab = Lab::with_hosts(3);
    let _server = lab.hosts[2].machine.inside(|| TcpListener::bind("0.0.0.0:7001").unwrap());
    let expected = "n3 on ssh://10.77.0.3: port 7001 of 10.77.0.3 is in use";
    assert_refused(&lab, &lab.all_by_ssh(), expected);
}

#[test]
#[ignore = "slow tier"]
fn a_host_that_does_not_answer_is_refused_with_the_words_of_ssh() {
    let lab = Lab::with_hosts(3);
    let mut hosts = lab.all_by_ssh();
    hosts[2] = lab.via_ssh(3, "-p, '2223'");
    assert_refused(&lab, &hosts, "port 2223: Connection refused");
}

#[test]
#[ignore = "slow tier"]
fn a_host_that_sends_from_another_address_is_refused_because_its_cuts_would_leak() {
    let lab = Lab::with_hosts(3);
    lab.hosts[1].machine.ip("address add 10.77.0.22/24 dev eth0");
    let mut hosts = lab.all_by_ssh();
    hosts[1] = hosts[1].replace("{ via", "{ address: 10.77.0.22, via");
    assert_refused(&lab, &hosts, "a partition of 10.77.0.22 would leak; set `address: 10.77.0.2`");
}

#[test]
#[ignore = "slow tier"]
fn one_host_under_two_names_is_refused() {
    let lab = Lab::with_hosts(2);
    let hosts = [lab.via_ssh(1, ""), lab.via_ssh(2, ""), lab.via_ssh(2, "-4")];
    assert_refused(&lab, &hosts, "the host is in use");
}

#[test]
#[ignore = "slow tier"]
fn a_host_that_cannot_be_cut_is_refused_only_if_the_plan_cuts() {
    require::programs(&["nsenter", "setpriv"]);
    let lab = Lab::with_hosts(3);
    let mut hosts = lab.all_by_ssh();
    let without_right = "setpriv, --bounding-set=-net_admin";
    for (path, more, expected) in [
        (lab.hosts[0].machine.path(), without_right, "remedy: log in as root or set `sudo: true`"),
        (lab.control.path(), "", "the host of n1 is this machine (10.77.0.254)"),
    ] {
        hosts[0] = via_command(&lab, &path, more);
        assert_refused(&lab, &hosts, expected);
        let (code, printed) = lab.run(SHORT, &hosts[..1]);
        assert_eq!(code, Some(0), "{printed}");
    }
}
