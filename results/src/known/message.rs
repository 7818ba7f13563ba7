//! Reduces the message of a failure to the parts that are the same in each run.

use std::sync::LazyLock;

use regex_lite::Regex;

/// An exit status, which is constant and captured; a masked secret; a directory; a word with a digit, or a list of such words.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"((?:status:?|code|signal:?) \d+)|\*{3,}|\B/\S+/|\w*\d\w*(?:[-.:, ]+\w*\d\w*)*")
        .expect("the pattern is constant")
});
static FATAL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new("(?i)panic|fatal|assert|exception|sanitizer").expect("the pattern is constant")
});

/// Splits `message` at its times, numbers, node names and directories. Of a crashed node's output, only the
/// fatal line remains, or else the last.
pub(crate) fn constant_parts(message: &str) -> Vec<String> {
    parts(&secrets::mask(message)).into_iter().map(str::to_owned).collect()
}

fn parts(message: &str) -> Vec<&str> {
    let Some((exit, output)) = message.split_once(". Its last output was: ") else {
        return split(message);
    };
    let status = exit.rsplit(" into the run it ").next().unwrap_or(exit);
    // The empty part stands for the rest of the output.
    [status]
        .into_iter()
        .chain(fatal_lines(output).into_iter().flat_map(split))
        .chain([""])
        .collect()
}

fn fatal_lines(output: &str) -> Vec<&str> {
    if output.ends_with(".log is empty") {
        return vec![" is empty"];
    }
    let lines: Vec<&str> = output.split(" / ").collect();
    let first = lines.iter().rposition(|it| FATAL.is_match(it)).unwrap_or(lines.len() - 1);
    // Rust and Redis put the message on the next line.
    lines[first..].iter().take(2).copied().filter(|it| *it != "…").collect()
}

fn split(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for variable in
        VARIABLE.captures_iter(text).filter(|it| it.get(1).is_none()).filter_map(|it| it.get(0))
    {
        parts.push(&text[start..variable.start()]);
        start = variable.end();
    }
    parts.push(&text[start..]);
    parts
}
