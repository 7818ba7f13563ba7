//! Runs the three nodes of `ci/examples/compose`.

use std::process::{self, Command};
use std::time::{Duration, Instant};
use std::{fs, thread};

use super::engine::{base_image, docker};
use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};

/// A copy of the example, whose containers, volumes and images are removed when this is dropped.
struct Deployment {
    here: Workspace,
    name: String,
    ip: String,
    compose: &'static str,
}

impl Deployment {
    /// Builds the image with a `cargo` that only installs the binary under test, and starts the nodes.
    fn start() -> Deployment {
        let base = base_image();
        let has_plugin = docker("compose version").output().unwrap().status.success();
        require::programs(if has_plugin { &["openssl"] } else { &["openssl", "docker-compose"] });
        let [.., high, low] = process::id().to_be_bytes();
        let deployment = Deployment {
            here: Workspace::new(),
            name: format!("schism-test-{}", process::id()),
            ip: format!("127.{high}.{low}.99"),
            compose: if has_plugin { "docker compose" } else { "docker-compose" },
        };
        let Deployment { here, name, .. } = &deployment;
        for file in ["Dockerfile", "compose.yaml", "setup.sh"] {
            fs::copy(project("ci/examples/compose").join(file), here.path(file)).unwrap();
        }
        here.script("cargo", "install -D schism /installed/bin/schism");
        here.write("builder", &format!("FROM {base}\nCOPY cargo /usr/local/bin/"));
        deployment.run(&format!("docker build -t {name}-builder -f builder ."));
        fs::copy(SCHISM, here.path("schism")).unwrap();
        let images =
            format!("--build-arg BUILD_IMAGE={name}-builder --build-arg RUNTIME_IMAGE={base}");
        // The first stage gets a tag so that it can be removed.
        deployment.run(&format!("docker build -t {name}-stage --target build {images} ."));
        deployment
            .run(&format!("docker build -t {name} {images} . && ./setup.sh && $compose up -d"));
        deployment
    }

    fn shell(&self, line: &str) -> Command {
        let mut command = self.here.program("sh");
        command.args(["-c", line]).env("compose", format!("{} -p {}", self.compose, self.name));
        command.env("SCHISM_IMAGE", &self.name).env("SCHISM_IP", &self.ip);
        command
    }

    fn run(&self, line: &str) -> String {
        expect(&mut self.shell(line), 0).out.trim().to_owned()
    }

    fn wait_for(&self, line: &str, part: &str) {
        let start = Instant::now();
        loop {
            let output = self.shell(line).output().unwrap();
            if output.status.success() && String::from_utf8_lossy(&output.stdout).contains(part) {
                return;
            }
            let is_late = start.elapsed() > Duration::from_mins(1);
            assert!(!is_late, "{line}: {output:?}\n{}", self.run("$compose logs"));
            thread::sleep(Duration::from_millis(300));
        }
    }

    /// Writes a key through the published port of n1.
    fn write(&self, key: &str) {
        self.here.write("line", &format!(r#"{{"key":"{key}","value":"v"}}"#));
        let access = "--tls-ca secrets/ca.pem --user admin --password-file secrets/admin.password";
        self.wait_for(&format!("./schism store import {}:7001 line {access}", self.ip), "");
    }
}

impl Drop for Deployment {
    fn drop(&mut self) {
        let name = &self.name;
        let line = format!(
            "docker rm -f {name}; $compose down -v -t 0; docker rmi {name} {name}-stage {name}-builder"
        );
        let _ = self.shell(&line).output();
    }
}

#[test]
#[ignore = "slow tier"]
fn a_node_of_the_compose_cluster_returns_with_another_ip_address() {
    let cluster = Deployment::start();
    let (name, containers) = (&cluster.name, cluster.run("$compose ps -q | xargs"));
    let health = format!("docker inspect -f '<{{{{.State.Health.Status}}}}>' {containers} | xargs");
    cluster.wait_for(&health, "<healthy> <healthy> <healthy>");
    cluster.write("before");

    let ip = "docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $($compose ps -q n3)";
    let old_ip = cluster.run(ip);
    cluster.run("$compose rm --stop --force n3");
    // n2 starts although the name n3 does not resolve.
    cluster.run("$compose restart n2");
    cluster.write("without-n3");
    // Occupies the free address. If that is not the old one of n3, then n2 has taken that.
    cluster.run(&format!(
        "docker run -d --rm --name {name} --network {name}_default --entrypoint sleep {name} 600"
    ));
    cluster.run("$compose up -d n3");
    assert_ne!(cluster.run(ip), old_ip);

    // n1 has run all the time, and now needs n3 for a quorum.
    cluster.run("$compose stop n2");
    cluster.write("without-n2");
    let keys = cluster.run(
        "$compose exec -T n3 schism store export n3:6379 --without n2 --tls-ca ca.pem --user admin \
         --password-file /dev/stdin <secrets/admin.password",
    );
    for key in ["before", "without-n3", "without-n2"] {
        assert_has(&keys, key);
    }
}
