//! Finds where the history and logs of a replay first differ from the original.

use std::fs;
use std::path::Path;

use results::printable::one_line;

use crate::files::list_logs;

const LINE_CHARS_MAX: usize = 200;

/// Describes the first line that differs. The files of an incomplete replay may be shorter.
pub(crate) fn find(original: &Path, replay: &Path, is_complete: bool) -> Option<String> {
    for name in list_logs(replay) {
        let [mut expected, actual] =
            [original, replay].map(|run| fs::read(run.join(&name)).unwrap_or_default());
        if !is_complete {
            expected.truncate(actual.len());
        }
        if expected == actual {
            continue;
        }
        let common = expected.iter().zip(&actual).take_while(|(left, right)| left == right).count();
        let number = actual[..common].split(|&byte| byte == b'\n').count();
        let [expected, actual] = [expected, actual].map(|text| {
            one_line(
                String::from_utf8_lossy(&text).lines().nth(number - 1).unwrap_or("(end of file)"),
                LINE_CHARS_MAX,
            )
        });
        return Some(format!(
            "{name} differs from line {number} on\n  original  {expected}\n  replay    {actual}"
        ));
    }
    None
}
