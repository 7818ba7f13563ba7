//! Gives a failure to every consumer: as its directory, and elsewhere as a packed and an unpacked bundle.

use serde_json::Value;

use super::{Recipient, shell};
use crate::workspace::{Printed, SCHISM, Workspace, assert_has, expect};

/// A failure that a command has found.
pub(crate) struct Found {
    pub(crate) workspace: Workspace,
    /// A pattern for the shell. Its first match counts.
    pub(crate) directory: &'static str,
    /// Tells this failure from one of a broken replay.
    pub(crate) symptom: &'static str,
    pub(crate) needs_fuse: bool,
    pub(crate) replay_options: &'static str,
    pub(crate) bundle_options: &'static str,
}

#[derive(Clone, Copy, Debug)]
enum Consumer {
    Report,
    Check,
    Replay,
    Bundle,
    Shrink,
}

/// `report` comes first, so that the others see what it has rewritten.
const CONSUMERS: [Consumer; 5] =
    [Consumer::Report, Consumer::Check, Consumer::Replay, Consumer::Bundle, Consumer::Shrink];

/// Calls schism with these arguments, and expects this exit code.
type Schism<'a> = &'a dyn Fn(&str, i32) -> Printed;

impl Found {
    pub(crate) fn new(
        workspace: Workspace,
        directory: &'static str,
        symptom: &'static str,
    ) -> Found {
        Found {
            workspace,
            directory,
            symptom,
            needs_fuse: false,
            replay_options: "",
            bundle_options: "",
        }
    }

    pub(crate) fn assert_every_consumer_keeps_the_verdict(mut self) {
        let sender = std::mem::replace(&mut self.workspace, Workspace::empty());
        let directory = shell(&sender, &format!("realpath -e {} | head -1", self.directory));
        let schism = |line: &str, code| {
            let script = format!("XDG_CACHE_HOME=$PWD/cache exec \"$0\" {line}");
            expect(sender.program("sh").args(["-c", &script, SCHISM]), code)
        };
        for consumer in CONSUMERS {
            self.consume(consumer, directory.trim(), &schism);
        }
        shell(&sender, "mv packed.tar.gz bug.tar.gz");

        let recipient = Recipient::of(sender, self.needs_fuse);
        let schism = |line: &str, code| recipient.shell(&format!("schism {line}"), code);
        // Only the recording is an option of both sides. Included files must stay by themselves.
        self.bundle_options = self.bundle_options.split("--include").next().unwrap();
        for consumer in CONSUMERS {
            self.consume(consumer, "bug.tar.gz", &schism);
        }
        let names = |archive| recipient.shell(&format!("tar -tf {archive} | sort"), 0).out;
        assert_eq!(names("packed.tar.gz"), names("bug.tar.gz"));
        for consumer in [Consumer::Report, Consumer::Check] {
            self.consume(consumer, "'the bug'", &schism);
            self.consume(consumer, "'the bug/recorded'", &schism);
        }
        recipient.follow_report(1);
        if recipient.home.path("the bug/replay.yaml").exists() {
            let shrunk =
                "cd $(dirname runs/bundles/*/*/smallest.yaml); schism replay smallest.yaml";
            self.assert_shows_symptom(&recipient.shell(shrunk, 1).out);
        }
    }

    fn assert_shows_symptom(&self, output: &str) {
        let text = itertools::join(output.split_whitespace(), " ");
        // A replay that fails in another way goes on to quote the saved symptom.
        assert_has(text.split(" Before ").next().unwrap(), self.symptom);
    }

    fn consume(&self, consumer: Consumer, source: &str, schism: Schism<'_>) {
        eprintln!("{consumer:?} of {source}");
        let assert_fails = |line: String| {
            let printed = schism(&format!("{line} --output json"), 1);
            let result: Value = serde_json::from_str(&printed.out).unwrap();
            assert_eq!(result["totals"]["invalid"], 1, "{result:#}");
            self.assert_shows_symptom(&printed.err);
        };
        match consumer {
            Consumer::Report => assert_fails(format!("report {source}")),
            Consumer::Check => assert_fails(format!("check {source}")),
            Consumer::Replay => assert_fails(format!("replay {source} {}", self.replay_options)),
            Consumer::Bundle => {
                schism(&format!("bundle {source} --out packed.tar.gz {}", self.bundle_options), 0);
                assert_fails("check packed.tar.gz".to_owned());
            }
            Consumer::Shrink if self.directory.contains("cause-") => {
                assert_has(&schism(&format!("shrink {source}"), 254).err, "cannot be shrunk: ");
            }
            Consumer::Shrink => {
                let printed = schism(&format!("shrink {source} --times 1 --time-limit 3s"), 0);
                assert_has(&printed.err, ": reproduced");
            }
        }
    }
}
