//! Records the server's version and checksums in the run's event journal, so that reports show which build was tested.

use std::time::Duration;

use results::events::EventKind;

use super::Node;

const TIMEOUT: Duration = Duration::from_secs(10);
const VERSION_CHARS_MAX: usize = 200;
/// Prints the checksums of the program `$0`, and of the arguments that are files, such as a script.
const CHECKSUMS: &str =
    r#"for f in "$(command -v "$0")" "$@"; do [ -f "$f" ] && sha256sum --tag -- "$f"; done; true"#;

impl Node {
    /// Records the version and checksums in a background task, once for each machine, role and program.
    pub(super) fn record_version(&mut self) {
        let (probe, launch) = (self.probe.clone(), self.launch.clone());
        let program =
            self.upgraded_program.clone().or(launch.program).or(launch.command.first().cloned());
        let Some(program) = program else { return };
        let host = if self.runner.is_remote() { &probe.node.name } else { "" };
        // Only the first node with this key records the version.
        if !probe.journal.claim_server(format!("{host}/{}/{program}", probe.node.group().name)) {
            return;
        }
        // `schism` is the path of the harness's binary, which is also the server of the bundled store.
        let is_this_build = probe.node.schism_program.as_os_str() == &*program;
        let this_version = is_this_build.then(|| format!("schism {}", env!("CARGO_PKG_VERSION")));
        if let Some(description) = self.image.clone().or(this_version) {
            return probe.journal.record(&probe.node.name, EventKind::Server, &description);
        }
        let mut checksums = ["sh", "-c", CHECKSUMS, &program].map(str::to_owned).to_vec();
        let node_dir = probe.node.directory.display().to_string();
        // Split the arguments, because the one after `sh -c` is a whole command line that may name files.
        let arguments = launch.command.iter().skip(1).flat_map(|word| word.split([' ', '\n', ';']));
        let files = arguments.filter(|word| *word != program && !word.contains(&node_dir));
        checksums.extend(files.map(str::to_owned));
        let mut version = ["sh", "-c", r#"exec "$@" 2>&1"#, "sh"].map(str::to_owned).to_vec();
        version.extend(launch.version);
        self.version_task.spawn(async move {
            let version = probe.node.shell.run(&version, TIMEOUT).await;
            let version = version.unwrap_or_else(|error| {
                format!("the target's `version` command failed: {error:#}")
            });
            let version = version.trim().lines().next().unwrap_or_default();
            let checksums = probe.node.shell.run(&checksums, TIMEOUT).await.unwrap_or(program);
            let text = format!("{version:.VERSION_CHARS_MAX$}\n{checksums}");
            probe.journal.record(&probe.node.name, EventKind::Server, text.trim());
        });
    }
}
