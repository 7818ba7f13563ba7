//! Tests `schism bench`, `sweep`, `explore` and `serve` as users call them, and looks at their pages in a browser.

mod bench;
mod browser;
#[path = "../../../benches/generator/echo.rs"]
mod echo;
mod explore;
mod serve;
mod sweep;

use std::path::PathBuf;
use std::process::Command;

/// A directory in which `schism` is called.
struct Scratch(tempfile::TempDir);

impl Scratch {
    fn new() -> Scratch {
        Scratch(tempfile::tempdir().unwrap())
    }

    fn path(&self, file: &str) -> PathBuf {
        self.0.path().join(file)
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.path(file)).unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.path(file), text).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_schism"));
        command.args(line.split_whitespace()).current_dir(&self.0);
        command
    }

    /// Calls `schism`, which must end with `code`. Returns all that it printed.
    #[track_caller]
    fn schism(&self, line: &str, code: i32) -> String {
        let output = self.command(line).output().unwrap();
        let said = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "schism {line}\n{said}");
        said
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
