//! Runs one Compose file under Docker and under schism, and compares what its containers see.

use std::process::{self, Command};

use super::engine::base_image;
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

const IMAGE: &str = r#"
RUN useradd -m -G audio -u 1234 app && mkdir -m 777 /seen /data /data/seeded \
    && install -d -o app -g staff -m 2750 /owned /owned/seeded && install -m 4755 /usr/bin/id /usr/bin/id-of-root
COPY *.sh /
USER app
WORKDIR /var
ENTRYPOINT ["sh", "/probe.sh"]
CMD ["sleep", "600"]
"#;

/// The test command runs on this machine, and resolves a name as a client would.
const SUITE: &str = "
suite: probe
cluster: { target: { compose: { file: compose.yaml, jobs: [client] } } }
workloads: [{ workload: { test-template: { directory: tests } }, clients: 1, rate: 5 }]
phases: { warm-up: 1s, faults: 0s, recovery: 0s, quiesce: 30s }
waive: [{ gap: idle-replica, reason: the workers are only looked up }]
";

struct Probe(Workspace);

impl Probe {
    fn shell(&self, line: &str) -> Command {
        let (mut command, name) = (self.0.program("sh"), format!("schism-probe-{}", process::id()));
        command
            .args(["-ec", line])
            .env("IMAGE", &name)
            .env("COMPOSE_PROJECT_NAME", name)
            .env("compose", require::compose());
        command.env("schism", crate::workspace::SCHISM).env("XDG_CACHE_HOME", self.0.path("cache"));
        command
    }
}

impl Drop for Probe {
    fn drop(&mut self) {
        let _ = self.shell("$compose down --volumes; docker rmi $IMAGE").output();
    }
}

#[test]
#[ignore = "slow tier"]
fn containers_see_the_same_names_users_mounts_variables_and_order_as_under_docker() {
    require::root();
    require::namespaces();
    require::compose();
    let dockerfile =
        format!("FROM {}\nARG IMAGE\nENV IMAGE=$IMAGE OF_IMAGE=kept{IMAGE}", base_image());
    let probe = Probe(Workspace::empty());
    for (file, text) in [
        ("Dockerfile", &*dockerfile),
        ("compose.yaml", include_str!("compose.yaml")),
        ("probe.sh", include_str!("probe.sh")),
        ("lookups.sh", include_str!("lookups.sh")),
        ("restarts.sh", include_str!("restarts.sh")),
        ("users.sh", include_str!("users.sh")),
        ("files/key", "open sesame\n"),
        ("suite.yaml", SUITE),
    ] {
        probe.0.write(file, text);
    }
    probe.0.script("tests/parallel_driver_resolve", "getent ahostsv4 store | grep 10.213.7.9");
    expect(&mut probe.shell("chmod -R a+rX .; docker build -t $IMAGE --build-arg IMAGE .; $compose up -d; docker wait $IMAGE-client-1"), 0);
    let under_docker = expect(&mut probe.shell("docker logs $IMAGE-client-1"), 0).out;
    assert_has(&under_docker, "init\nprimary\nworker\nworker\nclient\n");
    for line in ["come first: 2", "init has 0", "always: start 3, 1 in tmpfs", "uid=1234(app)"] {
        assert_has(&under_docker, line);
    }
    probe.0.write("docker.log", &under_docker);
    expect(
        &mut probe.shell(
            "$schism run suite.yaml; diff -au docker.log runs/probe/latest/nodes/client/node.log",
        ),
        0,
    );
}
