//! Tests the encodings of input files, and the widths and colours of output.

use std::fs::{self, File};
use std::io::Read as _;
use std::process::Stdio;

use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};
use serde_json::json;

use crate::workspace::Workspace;

/// Returns a history of operations that run one after another.
fn history(operations: &[(&str, &str)]) -> String {
    let events = operations.iter().flat_map(|(f, value)| {
        ["invoke", "ok"].map(|kind| json!({"process": 0, "type": kind, "f": f, "value": value}))
    });
    itertools::join(events, "\n")
}

#[test]
fn every_kind_of_input_accepts_the_same_encodings() {
    let here = Workspace::empty();
    here.write("suite", &here.schism("suites smoke", 0).out);
    here.write("h", &history(&[("write", "é"), ("read", "é")]));
    here.schism("check h --initial nil --certificate certificate", 0);
    let files = ["suite", "h", "certificate"].map(|it| (it, here.read(it)));
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.into(),
        |text| text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for encode in encodings {
        for (name, text) in &files {
            fs::write(here.path(name), encode(&format!("\u{feff}{text}"))).unwrap();
        }
        here.schism("run ./suite --plan-only", 0);
        here.schism("check h --verify certificate", 0);
    }
}

#[test]
fn wide_characters_do_not_move_the_bars_of_a_counterexample() {
    let here = Workspace::empty();
    let counterexample = |new: &str| {
        here.write("h", &history(&[("write", "old"), ("write", new), ("read", "old")]));
        let out = here.schism("check h --initial nil", 1).out.replace(new, "abcdef");
        out.lines().filter(|it| it.contains('├')).map(str::to_owned).collect::<Vec<_>>()
    };
    let expected = counterexample("abcdef");
    assert!(expected.len() >= 3, "{expected:?}");
    assert_eq!(counterexample("発送済"), expected);
}

#[test]
fn a_terminal_gets_no_escape_sequences_if_the_environment_forbids_colours() {
    let here = Workspace::empty();
    here.write("h", &history(&[("write", "a"), ("read", "b")]));
    let has_escapes = |line: &str, (name, value): (&str, &str)| {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let terminal = openpt(flags).unwrap();
        unlockpt(&terminal).unwrap();
        let stream = || Stdio::from(ioctl_tiocgptpeer(&terminal, flags).unwrap());
        let mut command = here.command(line);
        command.env_remove("NO_COLOR").envs([("TERM", "xterm"), ("CI", "true"), (name, value)]);
        let mut child = command.stdout(stream()).stderr(stream()).spawn().unwrap();
        drop(command);
        let mut output = Vec::new();
        // The read fails once the program has closed the terminal.
        File::from(terminal).read_to_end(&mut output).unwrap_err();
        child.wait().unwrap();
        output.contains(&0x1b)
    };
    for line in ["check h --initial nil", "--help", "check --no-such-option"] {
        assert!(has_escapes(line, ("TERM", "xterm")), "{line}");
        assert!(!has_escapes(line, ("TERM", "dumb")), "{line}");
        assert!(!has_escapes(line, ("NO_COLOR", "1")), "{line}");
    }
}
