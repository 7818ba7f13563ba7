//! Why a node has crashed: the sentence that says so, and what is the same each time.
//!
//! Snapshots, the `message` of a known failure and findings without a history have only the sentence, so this module also
//! parses it. No other code does.

use crate::notes::Crash;

const BEFORE_STATUS: &str = " s into the run it ";
const BEFORE_MESSAGE: &str = ". Cause: ";
const BEFORE_OUTPUT: &str = ". Its last output was: ";
const SOURCE_EXTENSIONS: [&str; 9] = ["c", "cc", "cpp", "h", "hpp", "go", "rs", "java", "zig"];

/// Why a node has crashed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CrashCause<'a> {
    /// How its process ended, such as `exited with code 101`.
    pub status: &'a str,
    /// The failed assertion, panic or other fatal message in its log.
    pub message: Option<&'a str>,
    /// The end of its log, with ` / ` between the lines.
    pub last_output: &'a str,
}

impl<'a> CrashCause<'a> {
    pub(crate) fn of(crash: &'a Crash) -> CrashCause<'a> {
        CrashCause {
            status: &crash.status,
            message: crash.cause.as_deref().map(|it| it.trim_end_matches('.')),
            last_output: &crash.last_output,
        }
    }

    /// Returns the explanation of a crash of `node` at `time`, in nanoseconds since the run began.
    pub(crate) fn explain(self, node: &str, time: u64) -> String {
        let seconds = time as f64 / 1e9;
        format!("Node {node} stopped unexpectedly: {seconds:.3}{BEFORE_STATUS}{}", self.sentence())
    }

    /// Returns the end of the explanation, from the status on.
    pub fn sentence(self) -> String {
        format!("{}{BEFORE_OUTPUT}{}", self.exit(), self.last_output)
    }

    /// Returns the status with the fatal message.
    pub fn exit(self) -> String {
        let message = self.message.map_or_default(|it| format!("{BEFORE_MESSAGE}{it}"));
        format!("{}{message}", self.status)
    }

    /// Parses the explanation of a crash. Returns `None` for any other text.
    pub fn from_explanation(text: &'a str) -> Option<CrashCause<'a>> {
        let (exit, last_output) = text.split_once(BEFORE_OUTPUT)?;
        let exit = exit.split_once(BEFORE_STATUS).map_or(exit, |(_, rest)| rest);
        Some(match exit.split_once(BEFORE_MESSAGE) {
            Some((status, message)) => CrashCause { status, message: Some(message), last_output },
            None => CrashCause { status: exit, message: None, last_output },
        })
    }

    /// Returns the words that are the same for all crashes with this cause.
    pub fn words(self) -> String {
        // The log may end with an error that the node survived, so the status counts too.
        let code = self.status.split(|it: char| !it.is_ascii_digit()).find(|it| !it.is_empty());
        let message = match self.message {
            Some(message) => message,
            // Only a process that ends itself has a chance to say why.
            None if self.status.contains("(SIG") && !self.status.contains("(SIGABRT)") => "",
            None => last_line(self.last_output),
        };
        code.into_iter().chain(constant_words(message)).collect::<Vec<_>>().join(" ")
    }
}

/// Returns the last line of a quoted log.
pub(super) fn last_line(output: &str) -> &str {
    output.rsplit(" / ").next().unwrap_or(output)
}

const DATE_WORDS: &str =
    "Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec AM PM";

/// Returns the words of `message` without directories and dates, and without numbers other than lines of source code.
pub(super) fn constant_words(message: &str) -> impl Iterator<Item = &str> {
    let words = message.split(|it: char| !it.is_alphanumeric() && !"_.:/-".contains(it));
    let mut previous = "";
    words.filter_map(|it| it.rsplit('/').next()).filter(|it| !it.is_empty()).filter(move |word| {
        let extension = word.split_once(':').and_then(|it| it.0.rsplit_once('.'));
        let is_location = extension.is_some_and(|it| SOURCE_EXTENSIONS.contains(&it.1));
        let is_python_line = previous == "line" && message.contains(&format!("\", line {word},"));
        previous = *word;
        let varies = word.contains(|it: char| it.is_ascii_digit())
            || DATE_WORDS.split(' ').any(|it| it == *word);
        is_location || is_python_line || !varies
    })
}
