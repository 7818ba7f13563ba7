//! Tests that `replay`, `report`, `check`, `shrink` and `bundle` take whatever a command has found.

mod bundles;
pub(crate) mod matrix;
pub(crate) mod producers;
mod saved_verdicts;
mod withheld;

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;

use crate::require;
use crate::users::{self, NOBODY};
use crate::workspace::{Printed, SCHISM, Workspace, expect, project};

/// Someone who has received `bug.tar.gz`: another user, if the tests run as root.
struct Recipient {
    home: Workspace,
    is_nobody: bool,
}

impl Recipient {
    /// Takes the bundle, and deletes all other files of the sender.
    fn of(sender: Workspace, needs_fuse: bool) -> Recipient {
        let home = Workspace::empty();
        std::fs::copy(sender.path("bug.tar.gz"), home.path("bug.tar.gz")).unwrap();
        drop(sender);
        // Some containers reserve FUSE for root.
        let is_fuse_public = std::fs::metadata("/dev/fuse").is_ok_and(|it| it.mode() & 0o002 != 0);
        let is_nobody = nix::unistd::getuid().is_root() && (is_fuse_public || !needs_fuse);
        if is_nobody {
            require::namespaces_for(NOBODY);
            shell(&home, &format!("chown -R {NOBODY}:{NOBODY} ."));
        }
        users::install(SCHISM.as_ref(), &home.path("schism"));
        let recipient = Recipient { home, is_nobody };
        recipient.shell("mkdir 'the bug'; tar -xf bug.tar.gz --strip-components=1 -C 'the bug'", 0);
        recipient
    }

    /// Runs `script` with schism on the path. It must end with `code`.
    #[track_caller]
    fn shell(&self, script: &str, code: i32) -> Printed {
        let mut command = self.home.program("sh");
        command.args(["-ec", &format!("PATH=$HOME:$PATH; {script}")]);
        command.env("HOME", self.home.path("")).env_remove("XDG_CACHE_HOME");
        if self.is_nobody {
            command.uid(NOBODY).gid(NOBODY);
        }
        expect(&mut command, code)
    }

    /// Runs the last command of the bug report.
    #[track_caller]
    fn follow_report(&self, code: i32) -> Printed {
        let report = self.home.read("the bug/BUG.md");
        let command = report.lines().rfind(|it| it.starts_with("schism replay")).unwrap();
        self.shell(&format!("cd 'the bug'; {}", command.replace("--times 6", "--times 2")), code)
    }
}

#[track_caller]
fn shell(here: &Workspace, script: &str) -> String {
    expect(here.program("sh").args(["-ec", script]), 0).out
}

/// Returns a workspace with a copy of a fixture, as `saved`.
fn copy_of(fixture: &str) -> Workspace {
    let here = Workspace::empty();
    let source = project("harness/tests/compat/f65f71c").join(fixture);
    shell(&here, &format!("cp -r '{}' saved", source.display()));
    here
}
