//! Records the server's version and checksums in the run's event journal, so that reports show which build was tested.

use std::time::Duration;

use results::events::EventKind;

use super::Node;

const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
const VERSION_CHARS_MAX: usize = 200;
/// A shell script that prints the checksums of the program `$0`, and of those arguments that are files.
const CHECKSUM_SCRIPT: &str =
    r#"for f in "$(command -v "$0")" "$@"; do [ -f "$f" ] && sha256sum --tag -- "$f"; done; true"#;

impl Node {
    /// Records the version and checksums in the background, once for all nodes with the same host, group and program.
    pub(super) fn record_version(&mut self) {
        // The probe is a handle to the node for background tasks. `launch` holds the command line that starts it.
        let (probe, launch) = (self.probe.clone(), self.launch.clone());
        let program =
            self.upgraded_program.clone().or(launch.program).or(launch.command.first().cloned());
        let Some(program) = program else { return };
        let host = if self.runner.is_remote() { &probe.node.name } else { "" };
        let server_key = format!("{host}/{}/{program}", probe.node.group().name);
        if !probe.journal.claim_server(server_key) {
            return; // Another node has already recorded this server.
        }
        // No command is needed if a container image identifies the server, or if the server is this `schism` binary.
        let is_this_build = probe.node.schism_program.as_os_str() == &*program;
        let this_version = is_this_build.then(|| format!("schism {}", env!("CARGO_PKG_VERSION")));
        if let Some(description) = self.image.clone().or(this_version) {
            return probe.journal.record(&probe.node.name, EventKind::Server, &description);
        }
        let mut checksum_argv = ["sh", "-c", CHECKSUM_SCRIPT, &program].map(str::to_owned).to_vec();
        let node_dir = probe.node.directory.display().to_string();
        // Also checksum the files that the arguments name. Split each argument, as it may be a whole `sh -c` script.
        let arguments = launch.command.iter().skip(1).flat_map(|word| word.split([' ', '\n', ';']));
        let files = arguments.filter(|word| *word != program && !word.contains(&node_dir));
        checksum_argv.extend(files.map(str::to_owned));
        let mut version_argv = ["sh", "-c", r#"exec "$@" 2>&1"#, "sh"].map(str::to_owned).to_vec();
        version_argv.extend(launch.version); // The command that prints the version.
        self.version_task.spawn(async move {
            let result = probe.node.shell.run(&version_argv, COMMAND_TIMEOUT).await;
            let output = result.unwrap_or_else(|error| {
                format!("the target's `version` command failed: {error:#}")
            });
            let version = output.trim().lines().next().unwrap_or_default();
            let checksums =
                probe.node.shell.run(&checksum_argv, COMMAND_TIMEOUT).await.unwrap_or(program);
            let text = format!("{version:.VERSION_CHARS_MAX$}\n{checksums}");
            probe.journal.record(&probe.node.name, EventKind::Server, text.trim());
        });
    }
}
