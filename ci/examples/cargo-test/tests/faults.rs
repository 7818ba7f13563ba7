//! Tests that the server keeps its writes through power losses.

use schism_test::{Cluster, Fault, Suite};
use std::io::Write;
use std::net::{Shutdown, TcpStream};

const SUITE: &str = r#"suite: register
cluster: { nodes: 1, target: { start: ["{{server}}", "{{ip}}:{{port}}", "{{data}}"], client: redis } }
workloads: [{ workload: { register: { checkers: [stale-reads] } }, clients: 2, rate: 100 }]
phases: { warm-up: 500ms, faults: 3s, recovery: 500ms, quiesce: 5s }
faults: [{ power-loss: { every: 500ms, lasting: 100ms } }]"#;

fn suite() -> Suite {
    Suite::from_yaml(SUITE).set("server", env!("CARGO_BIN_EXE_register"))
}

fn ask(cluster: &Cluster, request: &str) -> String {
    let mut stream = TcpStream::connect(cluster.address("n1")).unwrap();
    writeln!(stream, "{request}").and_then(|()| stream.shutdown(Shutdown::Write)).unwrap();
    std::io::read_to_string(stream).unwrap()
}

#[test]
fn a_write_survives_a_power_loss() {
    suite().up(|cluster| {
        assert_eq!(ask(cluster, "SET colour red"), "+OK\r\n");
        cluster.inject(Fault::power_loss(&["n1"]));
        cluster.heal();
        assert_eq!(ask(cluster, "GET colour"), "$3\r\nred\r\n");
    });
}

#[test]
fn random_power_losses_cause_no_anomaly() {
    insta::assert_snapshot!(suite().run(1).outline(), @r"
    schism snapshot 2, outline
    verdict: valid
    ");
}
