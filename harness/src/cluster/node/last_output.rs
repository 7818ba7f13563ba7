//! Summarizes why a process ended, from the end of its log.

use std::fs::File;

use super::Node;
use crate::cluster::instance::LOG;

/// A dump of all threads can stand between a panic and the end of the log.
const SEARCHED_BYTES: u64 = 1 << 20;
const SHOWN_CHARS: usize = 400;
/// How Go, Rust, C, C++, Java, sanitizers and common servers announce a fatal error, in lower case.
const FATAL_MARKERS: &[&str] = &[
    "panic: ",
    "fatal error",
    "panicked at",
    "assertion",
    "check failed",
    "terminate called",
    "exception in thread",
    "sanitizer: ",
    "crashed by signal",
    "\"level\":\"fatal\"",
];

impl Node {
    /// Returns the last lines of the log as one, after the panic or failed assertion of the last process.
    pub(in crate::cluster) fn end_of_log(&self) -> String {
        let log = self.directory.join(LOG);
        let summary =
            |start| summarize(&logs::tail_of(File::open(&log).ok()?, start, SEARCHED_BYTES).ok()?);
        summary(self.log_start).unwrap_or_else(|| match self.log_start {
            0 => format!("{} is empty", log.display()),
            _ => "nothing since its restart".to_owned(),
        })
    }
}

fn summarize(log: &str) -> Option<String> {
    let lines: Vec<&str> = log.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let tail = lines.len().checked_sub(1)?.saturating_sub(2);
    let mut end = lines[tail..].join(" / ");
    if let Some((cut, _)) = end.char_indices().nth_back(SHOWN_CHARS - 1).filter(|(cut, _)| *cut > 0)
    {
        end = format!("… {}", &end[cut..]);
    }
    let Some(fatal) =
        lines.iter().rposition(|line| is_fatal(line)).filter(|it| !end.contains(lines[*it]))
    else {
        return Some(end);
    };
    // Rust and Redis put the message on the next line.
    let cause = lines[fatal..(fatal + 2).min(tail).max(fatal + 1)].join(" / ");
    Some(format!("{cause:.SHOWN_CHARS$} / … / {end}"))
}

fn is_fatal(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    FATAL_MARKERS.iter().any(|marker| line.contains(marker))
}

#[cfg(test)]
mod tests {
    use super::summarize;

    #[test]
    fn a_stack_trace_does_not_hide_the_panic_before_it() {
        for cause in [
            "panic: bad index",
            "db: wal.c:7: Assertion `n > 0' failed.",
            "thread 'a' panicked at a.rs:1:",
        ] {
            let log = format!(
                "ready\n{cause}\nwhy\n{}main\n__libc_start_main\n_start\n",
                "frame\n".repeat(50)
            );
            assert_eq!(
                summarize(&log).unwrap(),
                format!("{cause} / why / … / main / __libc_start_main / _start")
            );
        }
        assert_eq!(summarize("a\nb\n\npanic: c\nd\n").unwrap(), "b / panic: c / d");
        assert_eq!(summarize("\n"), None);
    }
}
