//! Containers and a private network, which are removed at the end of a test.

use std::process::{self, Command};
use std::{env, fs};

use crate::require;
use crate::runner::skip;
use crate::workspace::{expect, project};

/// Names a local image with a shell, and a glibc that can run the binaries of this machine.
const IMAGE: &str = "SCHISM_TEST_IMAGE";

/// Returns the image for containers, or skips the test.
pub(super) fn base_image() -> String {
    require::programs(&["docker"]);
    env::var(IMAGE).unwrap_or_else(|_| skip(format!("{IMAGE} names no Docker image")))
}

pub(super) struct Containers {
    network: String,
    pub(super) names: Vec<String>,
}

impl Containers {
    /// Starts `count` idle containers, with the options in the row `purpose` of the manual.
    pub(super) fn start(count: usize, purpose: &str) -> Containers {
        let image = base_image();
        let network = format!("schism-test-{}", process::id());
        expect(docker("network create").arg(&network), 0);
        let names = (1..=count).map(|number| format!("{network}-n{number}")).collect();
        let containers = Containers { network, names };
        for name in &containers.names {
            let (network, options) = (&containers.network, documented_options(purpose));
            // If the test is killed, they end by themselves.
            let line = format!(
                "run -d --rm --init --pull never --name {name} --network {network} {options} {image} sleep 1200"
            );
            expect(&mut docker(&line), 0);
        }
        containers
    }

    /// Copies a program of this machine to every container.
    pub(super) fn install(&self, program: &str) {
        let path = require::program(program);
        for name in &self.names {
            expect(docker("cp -L").arg(&path).arg(format!("{name}:/usr/local/bin/")), 0);
        }
    }
}

impl Drop for Containers {
    fn drop(&mut self) {
        let _ = docker("rm --force").args(&self.names).output();
        let _ = docker("network rm").arg(&self.network).output();
    }
}

pub(super) fn docker(line: &str) -> Command {
    let mut command = Command::new("docker");
    command.args(line.split_whitespace());
    command
}

/// Returns the code in the last cell of the row that begins with `purpose`.
fn documented_options(purpose: &str) -> String {
    let manual = fs::read_to_string(project("docs/guides/containers.md")).unwrap();
    let row =
        manual.lines().find(|line| line.starts_with(&format!("| {purpose} |"))).expect(purpose);
    row.rsplit('|').nth(1).unwrap().split('`').nth(1).unwrap_or_default().to_owned()
}

/// Returns a suite of three nodes with a partition, a pause and `fault`. `cluster` is a line of its cluster.
pub(super) fn suite(cluster: &str, fault: &str) -> String {
    format!(
        "
suite: contained
cluster:
  nodes: 3
  {cluster}
workloads: [{{ workload: {{ register: {{ keyspace: register }} }}, clients: 4, rate: 60 }}]
phases: {{ warm-up: 1s, faults: 5s, recovery: 2s, quiesce: 60s }}
faults:
  - partition: {{ shapes: [isolate], at: 0s, lasting: 1500ms }}
  - pause: {{ nodes: [n1], at: 2s, lasting: 500ms }}
  - {fault}: {{ nodes: [n2], at: 4s, lasting: 500ms }}
"
    )
}

pub(super) const BUNDLED_STORE: &str =
    "keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } }";
pub(super) const ETCD: &str = "target: etcd";
