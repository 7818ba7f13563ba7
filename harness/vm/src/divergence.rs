//! Finds where the history and logs of a replay first differ from the original.

use std::path::Path;

use logs::{Line, LogReader};
use results::printable::one_line;

use crate::files::list_logs;

const LINE_CHARS_MAX: usize = 200;

/// Describes the first line that differs. The files of an incomplete replay may be shorter.
pub(crate) fn find(original: &Path, replay: &Path, is_complete: bool) -> Option<String> {
    list_logs(replay).iter().find_map(|name| find_in(name, [original, replay], is_complete))
}

fn find_in(name: &str, runs: [&Path; 2], is_complete: bool) -> Option<String> {
    let [mut original, mut replay] = runs.map(|run| {
        LogReader::open(&run.join(name))
            .ok()
            .flatten()
            .into_iter()
            .flatten()
            .map_while(Result::ok)
            .peekable()
    });
    let is_masked = results::artifact::is_masked(name.as_ref());
    loop {
        let lines = [original.next(), replay.next()];
        let number = lines.iter().flatten().next()?.number;
        let may_be_cut = !is_complete && replay.peek().is_none();
        match &lines {
            [Some(expected), Some(actual)] if agree(expected, actual, is_masked, may_be_cut) => {
                continue;
            }
            [_, None] if may_be_cut => return None,
            _ => {}
        }
        let [expected, actual] = lines.map(|line| {
            line.map_or("(end of file)".to_owned(), |it| one_line(&it.text, LINE_CHARS_MAX))
        });
        return Some(format!(
            "{name} differs from line {number} on\n  original  {expected}\n  replay    {actual}"
        ));
    }
}

/// The secrets of the original logs were masked, and this process may not know them.
fn agree(expected: &Line, actual: &Line, is_masked: bool, may_be_cut: bool) -> bool {
    let mut bytes = expected.text.bytes().zip(actual.text.bytes());
    bytes.all(|(expected, actual)| expected == actual || is_masked && expected == b'*')
        && (expected.text.len() == actual.text.len()
            || may_be_cut && expected.text.len() > actual.text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn compare(original: &str, replay: &str, is_complete: bool) -> Option<String> {
        let [original, replay] = [original, replay].map(|history| {
            let run = tempfile::tempdir().unwrap();
            std::fs::write(run.path().join("history.jsonl"), history).unwrap();
            run
        });
        find(original.path(), replay.path(), is_complete)
    }

    #[test]
    fn the_first_line_that_differs_is_shown() {
        assert_eq!(compare("a\nb\n", "a\nb\n", true), None);
        assert_eq!(
            compare("a\nread 1\nc\n", "a\nread 2\nd\n", true).unwrap(),
            "history.jsonl differs from line 2 on\n  original  read 1\n  replay    read 2"
        );
    }

    #[test]
    fn only_an_incomplete_replay_may_be_shorter() {
        assert_eq!(compare("a\nb\n", "a\n", false), None);
        assert!(compare("a\nb\n", "a\n", true).unwrap().ends_with("replay    (end of file)"));
        assert!(compare("a\n", "a\nb\n", false).unwrap().contains("original  (end of file)"));
    }
}
