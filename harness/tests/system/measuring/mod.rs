//! Tests `schism bench`, `sweep`, `explore` and `serve` as users call them, and looks at their pages in a browser.

mod bench;
mod browser;
mod dynamo;
#[path = "../../../benches/generator/echo.rs"]
mod echo;
mod explore;
mod faults;
mod gate;
#[path = "../../../benches/generator/known_delays.rs"]
mod known_delays;
mod serve;
mod sweep;

use crate::workspace::Workspace;

/// An empty [`Workspace`] whose calls return both output streams as one text.
struct Scratch(Workspace);

impl std::ops::Deref for Scratch {
    type Target = Workspace;

    fn deref(&self) -> &Workspace {
        &self.0
    }
}

impl Scratch {
    fn new() -> Scratch {
        Scratch(Workspace::empty())
    }

    /// Calls `schism`, which must end with `code`. Returns all that it printed.
    #[track_caller]
    fn schism(&self, line: &str, code: i32) -> String {
        // Other tests run on the same machine, and may delay the generator.
        let may_be_late = code == 0 && line.starts_with("bench ") && line.contains("--rates");
        let waiver = if may_be_late { " --waive late-generator=shared" } else { "" };
        self.0.schism(&format!("{line}{waiver}"), code).both()
    }

    /// Calls `schism`, and interrupts it when it reports progress that begins with `cue`.
    fn interrupt(&self, line: &str, cue: &str) {
        use std::io::{BufRead as _, BufReader};
        use std::process::Stdio;
        let mut child =
            self.command(line).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().starts_with(cue)), "it never said {cue}");
        let process = nix::unistd::Pid::from_raw(child.id().cast_signed());
        nix::sys::signal::kill(process, nix::sys::signal::SIGINT).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(255));
    }
}
