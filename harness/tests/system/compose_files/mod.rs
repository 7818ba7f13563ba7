//! Tests Compose files as targets. `docker::probe` compares what containers see with Docker.

mod antithesis;
mod first_suite;
mod life_cycle;
mod names;
mod plans;
mod secrets;
mod servers;
mod user_ids;
mod workloads;

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::require;
use crate::users::{self, NOBODY};
use crate::workspace::{SCHISM, Workspace, expect};

/// Writes `shell.tar`, an image with this machine's shell and a few tools.
pub(crate) const ASSEMBLE: &str = r#"
mkdir -p root/bin root/etc image
for name in sh bash cat chown id perl rm sleep; do
    cp "$(command -v $name)" root/bin
    ldd root/bin/$name | grep -o '/[^ ]*' | xargs cp --parents -t root
done
printf 'root:x:0:0::/:/bin/sh\ndb:x:999:999::/:/bin/sh\n' >root/etc/passwd
tar -cf image/layer.tar -C root .
cd image
digest() { sha256sum "$1" | cut -c -64; }
cat >config <<END
{ "os": "linux", "architecture": "$(uname -m)", "rootfs": { "diff_ids": ["sha256:$(digest layer.tar)"] },
  "config": { "Entrypoint": ["bash", "-ec"], "Cmd": ["exec sleep 600"] } }
END
echo "[{ \"Config\": \"$(digest config).json\", \"Layers\": [\"layer.tar\"] }]" >manifest.json
mv config "$(digest config).json"
tar -cf ../shell.tar .
"#;

const SUITE: &str = "
suite: test
cluster: { target: { compose: { file: compose.yaml, workload: [client] } } }
workloads: [{ workload: { test-template: { seconds: 30 } }, clients: 1, rate: 10, arrivals: closed-loop }]
phases: { warm-up: 500ms, faults: 1s, recovery: 1s, quiesce: 30s }
faults: [{ kill: { nodes: db, at: 0s, lasting: 300ms } }]
";

/// A project whose runs are those of an ordinary user.
struct Project(Workspace);

impl Project {
    fn new() -> Project {
        Project::with_image(ASSEMBLE)
    }

    /// `script` writes `shell.tar`.
    fn with_image(script: &str) -> Project {
        require::target(&["bash", "perl"]);
        require::compose();
        let here = Workspace::empty();
        expect(here.program("sh").args(["-ec", script]), 0);
        users::install(SCHISM.as_ref(), &here.path("schism"));
        here.write("suite.yaml", SUITE);
        here.script("tools/report", r#"echo "$1" >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl""#);
        here.script(
            "tools/ready",
            r#"/tools/report '{"antithesis_setup": {"status": "complete"}}'"#,
        );
        here.script("tools/always", r#"/tools/report '{"antithesis_assert": {"assert_type": "always", "message": "it holds", "condition": '$1'}}'"#);
        Project(here)
    }

    /// Writes the Compose file. `client` is the workload's command.
    fn services(&self, client: &str, others: &str) {
        let client = format!(
            "client: {{ <<: *shell, command: ['{client}'], volumes: [./tools:/tools:ro, ./tests:/opt/antithesis/test/v1:ro, shared:/shared] }}"
        );
        self.0.write("compose.yaml", &format!("x-shell: &shell {{ image: shell.tar }}\nvolumes: {{ shared: }}\nservices:\n  {client}\n  {}\n", others.trim()));
    }

    fn edit_suite(&self, from: &str, to: &str) {
        self.0.write("suite.yaml", &self.0.read("suite.yaml").replace(from, to));
    }

    fn command(&self, line: &str) -> Command {
        let mut command = self.0.program(self.0.path("schism"));
        command.args(line.split(' ')).env("HOME", self.0.path("")).env_remove("XDG_CACHE_HOME");
        if nix::unistd::getuid().is_root() {
            require::namespaces_for(NOBODY);
            expect(
                self.0
                    .program("sh")
                    .args(["-c", "find . ! -name schism -exec chown -h 65534:65534 {} +"]),
                0,
            );
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    /// Runs the suite, and returns its output on one line.
    #[track_caller]
    fn run(&self, code: i32) -> String {
        let output = expect(&mut self.command("run suite.yaml --seed 1"), code).both();
        itertools::join(output.split_whitespace(), " ")
    }

    fn log(&self, container: &str) -> String {
        self.0.read(&format!("runs/test/latest/nodes/{container}/node.log"))
    }
}

/// The command of a workload with templates.
const IDLE: &str = "/tools/ready; exec sleep 600";
