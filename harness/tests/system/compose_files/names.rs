//! Tests how replicas get their traffic through DNS.

use super::{IDLE, Project};
use crate::workspace::assert_has;

/// Answers each connection with its host name and a number that it counts in memory.
const SERVER: &str = r#"
$SIG{PIPE} = "IGNORE";
socket(S, 2, 1, 0); setsockopt(S, 1, 2, 1);
bind(S, pack("Sna4x8", 2, 7000, "")) && listen(S, 64) or die $!;
while (1) { accept(C, S) or next; syswrite(C, "$ENV{HOSTNAME} " . ++$count . "\n"); close C }
"#;

/// Returns a project with two replicas of `db`, whose `driver` is a Bash script.
fn project(driver: &str) -> Project {
    let project = Project::new();
    project.services(
        IDLE,
        "db: { <<: *shell, scale: 2, expose: [7000], command: [exec perl /tools/server], volumes: [./tools:/tools:ro] }",
    );
    project.0.write("tools/server", SERVER);
    project.0.write("tools/driver", driver);
    project.0.script("tests/main/parallel_driver_ask", "exec bash -e /tools/driver");
    project.edit_suite("{ kill: { nodes: db, at: 0s, lasting: 300ms } }", "");
    project
}

/// Returns a driver that fails if `identifier`, an expression of the two words of a reply, is not unique.
fn unique_identifiers(host: &str, identifier: &str) -> String {
    format!(
        "for i in {{1..40}}; do read name number </dev/tcp/{host}/7000; echo {identifier} >>/tmp/ids; done
         perl -ne 'die qq(duplicate) if $seen{{$_}}++' /tmp/ids"
    )
}

#[test]
#[ignore = "slow tier"]
fn both_replicas_get_requests() {
    assert_has(&project(&unique_identifiers("db", "$number")).run(1), "duplicate");
    let output = project(&unique_identifiers("db", "$name$number")).run(0);
    assert!(!output.contains("no traffic"), "{output}");
}

#[test]
#[ignore = "slow tier"]
fn a_replica_without_traffic_makes_the_run_unknown() {
    let output = project(&unique_identifiers("db-1", "$number")).run(2);
    assert_has(&output, "the replica db-2 got no traffic");
    assert!(!output.contains("the replica db-1"), "{output}");
}
