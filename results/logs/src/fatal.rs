//! Finds why a process ended in the end of its log.
//!
//! The last fatal message is the cause, unless it only announces the end after an assertion, a panic or a
//! sanitizer's report. A message that names no place in the code gets the program's innermost stack frame, so that
//! two null pointers are two causes.

const SHOWN_CHARS: usize = 400;
const SHOWN_LAST_LINES: usize = 3;
/// Messages that are further apart belong to different errors.
const NEARBY_LINES: usize = 12;
const SEPARATOR: &str = " / ";

/// The summary of a log's end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExitSummary {
    /// The failed assertion, panic, uncaught exception, sanitizer's report or other fatal message.
    pub cause: Option<String>,
    /// The fatal messages and the last lines as they were logged, in one line.
    pub excerpt: String,
}

impl ExitSummary {
    /// Returns `None` if `log` is blank.
    pub fn of(log: &str) -> Option<ExitSummary> {
        let lines: Vec<&str> = log.lines().map(str::trim).filter(|it| !it.is_empty()).collect();
        if lines.is_empty() {
            return None;
        }
        let messages = fatal_messages(&lines);
        let causes: Vec<String> = messages
            .iter()
            .filter(|it| it.format != Format::Signal || messages.len() == 1)
            .map(|it| it.describe(&lines))
            .collect();
        let cause = (!causes.is_empty()).then(|| causes.join(SEPARATOR));
        Some(ExitSummary { cause, excerpt: excerpt(&lines, &messages) })
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Format {
    /// The line says all.
    Line,
    /// The message continues on the next line.
    TwoLines,
    RedisAssertion,
    /// The message begins at the marker. The stacks of goroutines may follow.
    Panic,
    Java,
    Python,
    Sanitizer,
    /// A log entry of the level `FATAL`.
    LogLevel,
    /// The report of a signal handler.
    Signal,
}

/// What announces a fatal error, in lower case. The first match counts.
const MARKERS: &[(&str, Format)] = &[
    ("panicked at", Format::TwoLines),
    ("terminate called after", Format::TwoLines),
    ("assertion failed ===", Format::RedisAssertion),
    ("exception in thread \"", Format::Java),
    ("sanitizer: ", Format::Sanitizer),
    ("panic: ", Format::Panic),
    ("fatal error: ", Format::Panic),
    ("# problematic frame:", Format::TwoLines),
    ("assertion ", Format::Line),
    ("assertion: ", Format::Line),
    // Of glog, V8 and protobuf, whereas a server survives a "health check failed".
    ("] check failed", Format::Line),
    ("# check failed", Format::Line),
    ("terminate called", Format::Line),
    (": runtime error: ", Format::Line),
    ("guru meditation: ", Format::Panic),
    ("double free", Format::Line),
    ("crashed by signal", Format::Signal),
    ("fatal error", Format::LogLevel),
    ("\"level\":\"fatal\"", Format::LogLevel),
];

/// Frames of a runtime or a sanitizer contain one of these.
const RUNTIME_FRAMES: &[&str] = &[
    "sanitizer",
    "__interceptor_",
    "__asan",
    "libc.so",
    "sysdeps/",
    "runtime/",
    "go.uber.org/zap",
    "log/log.go",
    "java.base/",
];

#[derive(Clone, Copy)]
struct Message {
    line: usize,
    /// The offset of the marker in its line.
    column: usize,
    format: Format,
}

/// Returns the last fatal message, preceded by the one that it follows from.
fn fatal_messages(lines: &[&str]) -> Vec<Message> {
    let Some(last) = (0..lines.len()).rev().find_map(|line| Message::at(lines, line)) else {
        return Vec::new();
    };
    let is_consequence = |it: &Message| matches!(it.format, Format::Signal | Format::LogLevel);
    let nearby = (last.line.saturating_sub(NEARBY_LINES)..last.line).rev();
    let origin = nearby.filter_map(|line| Message::at(lines, line)).find(|it| !is_consequence(it));
    origin.filter(|_| is_consequence(&last)).into_iter().chain([last]).collect()
}

impl Message {
    fn at(lines: &[&str], line: usize) -> Option<Message> {
        let text = lines[line].to_ascii_lowercase();
        let marker = MARKERS.iter().find_map(|(it, format)| Some((text.find(it)?, *format)));
        // Servers survive many exceptions and `FATAL` entries, so these count only near the end.
        let is_late = lines.len() - line <= NEARBY_LINES;
        let (column, format) = match marker {
            _ if is_late && is_python_exception(lines, line) => (0, Format::Python),
            Some(marker) => marker,
            None if is_late => (lines[line].find("FATAL")?, Format::LogLevel),
            None => return None,
        };
        let continues_previous = lines[..line].last().is_some_and(|it| {
            it.contains("terminate called after") || it.contains("panicked at") && it.ends_with(':')
        });
        // With `handle_abort`, a sanitizer also reports the signal of a failed assertion.
        let format = match (text.contains("sanitizer: abrt"), text.starts_with("summary")) {
            (true, true) => return None,
            (true, false) => Format::Signal,
            (false, _) => format,
        };
        (!continues_previous).then_some(Message { line, column, format })
    }

    /// Returns the message without the names of threads, which differ between runs.
    fn describe(self, lines: &[&str]) -> String {
        let text = lines[self.line];
        let marked = &text[self.column..];
        let before = &lines[..self.line];
        let after = &lines[self.line + 1..];
        let next = after.first().copied().unwrap_or_default();
        match self.format {
            Format::Line | Format::LogLevel => with_frame(text, None),
            Format::TwoLines => with_frame(format!("{marked} {next}").trim_end(), None),
            Format::RedisAssertion => {
                with_frame(next.split_once("==> ").map_or(next, |it| it.1), None)
            }
            Format::Panic => with_frame(marked, go_frame(after)),
            Format::Java => describe_java(marked, after),
            Format::Python => {
                with_frame(text, before.iter().rev().find_map(|it| it.strip_prefix("File ")))
            }
            Format::Sanitizer => describe_sanitizer(text, before),
            Format::Signal => {
                let frame = after.iter().skip_while(|it| **it != "EIP:").nth(1);
                with_frame(marked, frame.and_then(|it| it.rsplit_once('(')?.1.split(')').next()))
            }
        }
    }
}

fn with_frame(message: &str, frame: Option<&str>) -> String {
    match frame {
        Some(frame) => format!("{message:.SHOWN_CHARS$} at {frame:.SHOWN_CHARS$}"),
        None => format!("{message:.SHOWN_CHARS$}"),
    }
}

fn is_program_frame(frame: &str) -> bool {
    !RUNTIME_FRAMES.iter().any(|it| frame.contains(it))
}

fn is_python_exception(lines: &[&str], line: usize) -> bool {
    let name = lines[line].split(':').next().unwrap_or_default();
    let class = name.rsplit('.').next().unwrap_or_default();
    // The source line and its underlining may stand between the frame and the exception.
    let follows_frame = lines[..line].iter().rev().take(3).any(|it| it.starts_with("File \""));
    follows_frame
        && class.starts_with(char::is_uppercase)
        && name.chars().all(|it| it.is_alphanumeric() || "._".contains(it))
}

fn go_frame<'a>(after: &[&'a str]) -> Option<&'a str> {
    let stack = after.iter().skip_while(|it| !it.starts_with("goroutine "));
    stack
        .filter_map(|it| it.split(' ').next())
        .find(|it| it.contains(".go:") && is_program_frame(it))
}

/// Describes the innermost of the chained exceptions.
fn describe_java(header: &str, after: &[&str]) -> String {
    let mut exception = header.split_once("\" ").map_or(header, |it| it.1);
    let mut frame = None;
    for line in after {
        if let Some(inner) = line.strip_prefix("Caused by: ") {
            exception = inner;
            frame = None;
        } else if let Some(place) = line.strip_prefix("at ") {
            frame = frame.or(is_program_frame(place).then_some(place));
        } else if !line.starts_with("...") {
            break;
        }
    }
    with_frame(exception, frame)
}

/// The summary of a report may name the sanitizer's own `memcpy`, which the caller then replaces.
fn describe_sanitizer(summary: &str, before: &[&str]) -> String {
    let summary = summary.trim_start_matches("SUMMARY: ");
    if is_program_frame(summary) {
        return with_frame(summary, None);
    }
    let header = before.iter().rposition(|it| it.contains("Sanitizer: ")).unwrap_or(before.len());
    let frames = before[header..].iter().filter(|it| it.starts_with('#') && is_program_frame(it));
    let mut callers = frames.filter_map(|it| Some(it.split_once(" in ")?.1));
    let error: Vec<&str> = summary.split(' ').take(2).collect();
    with_frame(&error.join(" "), callers.next())
}

fn excerpt(lines: &[&str], messages: &[Message]) -> String {
    let tail = lines.len().saturating_sub(SHOWN_LAST_LINES);
    let mut end = lines[tail..].join(SEPARATOR);
    if let Some((cut, _)) = end.char_indices().nth_back(SHOWN_CHARS - 1).filter(|it| it.0 > 0) {
        end = format!("… {}", &end[cut..]);
    }
    let mut parts = Vec::new();
    for &Message { line, .. } in messages.iter().filter(|it| !end.contains(lines[it.line])) {
        let quoted = lines[line..(line + 2).min(tail).max(line + 1)].join(SEPARATOR);
        parts.push(format!("{quoted:.SHOWN_CHARS$}"));
    }
    parts.push(end);
    parts.join(" / … / ")
}

#[cfg(test)]
mod tests {
    use super::ExitSummary;

    #[test]
    fn the_cause_is_found_in_the_output_of_each_runtime() {
        for sample in include_str!("../testdata/crashes.txt").split("\n>>> ").skip(1) {
            let (expected, log) = sample.split_once('\n').unwrap();
            let survived = "panic: recovered\n".to_owned() + &"serving\n".repeat(20);
            for before in ["", &survived] {
                let ending = ExitSummary::of(&format!("{before}{log}")).unwrap();
                assert_eq!(ending.cause.as_deref(), Some(expected));
            }
        }
    }

    #[test]
    fn an_error_that_the_server_survived_is_no_cause() {
        for error in ["FATAL: no such role", "File \"db.py\", line 1, in f\nBrokenPipeError"] {
            let cause = |later| ExitSummary::of(&(error.to_owned() + &"\nok".repeat(later)))?.cause;
            assert!(cause(1).is_some() && cause(20).is_none(), "{error}");
        }
    }

    #[test]
    fn a_failed_health_check_is_no_cause() {
        let fatal = "F0103 wal.cc:7] Check failed: n > 0";
        let ending =
            ExitSummary::of(&format!("{fatal}\nWARN health check failed: timeout")).unwrap();
        assert_eq!(ending.cause.as_deref(), Some(fatal));
    }

    #[test]
    fn a_stack_trace_does_not_hide_the_panic_before_it() {
        for cause in [
            "panic: bad index",
            "db: wal.c:7: Assertion `n > 0' failed.",
            "thread 'a' panicked at a.rs:1:",
        ] {
            let frames = "frame\n".repeat(50);
            let log = format!("ready\n{cause}\nwhy\n{frames}main\n__libc_start_main\n_start\n");
            assert_eq!(
                ExitSummary::of(&log).unwrap().excerpt,
                format!("{cause} / why / … / main / __libc_start_main / _start")
            );
        }
        assert_eq!(ExitSummary::of("a\nb\n\npanic: c\nd\n").unwrap().excerpt, "b / panic: c / d");
        assert_eq!(ExitSummary::of("\n"), None);
    }
}
