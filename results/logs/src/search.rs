//! Searches a whole log for several patterns in one pass.

use std::io;
use std::path::Path;

use regex_lite::Regex;

use crate::matcher::{Matcher, OVERLAP_BYTES};
use crate::{LINE_BYTES_MAX, LogReader};

/// What a log has for each pattern.
#[derive(Debug)]
pub struct Search {
    /// In the order of the patterns.
    pub matches: Vec<Matches>,
    first_long_line: Option<u64>,
}

/// The lines that match one pattern.
#[derive(Clone, Debug, Default)]
pub struct Matches {
    /// Their number.
    pub count: u64,
    /// The first lines that differ in more than times, ids and counts.
    pub examples: Vec<Example>,
    /// Whether there are more such lines.
    pub is_truncated: bool,
}

/// A line that matches.
#[derive(Clone, Debug)]
pub struct Example {
    /// Its number in the log.
    pub number: u64,
    /// Its text around the match, without secrets.
    pub quote: String,
    /// Its words without those that have a digit.
    pub shape: String,
}

impl Search {
    /// Keeps at most `examples_max` lines for each pattern. Returns `None` if there is no such log.
    pub fn run(log: &Path, patterns: &[Regex], examples_max: usize) -> io::Result<Option<Search>> {
        let Some(reader) = LogReader::open(log)? else { return Ok(None) };
        let mut matchers: Vec<_> = patterns.iter().cloned().map(Matcher::new).collect();
        let mut search =
            Search { matches: vec![Matches::default(); patterns.len()], first_long_line: None };
        // A server that still runs may write faster than this reads.
        let length = if patterns.is_empty() { 0 } else { log.metadata()?.len() };
        for line in reader {
            let line = line?;
            if line.offset >= length {
                break;
            }
            if !line.is_end {
                search.first_long_line.get_or_insert(line.number);
            }
            for (matcher, matches) in matchers.iter_mut().zip(&mut search.matches) {
                let Some(found) = matcher.find(&line) else { continue };
                matches.count += 1;
                if !matches.is_truncated {
                    matches.add_example(line.number, found.quote(), examples_max);
                }
            }
        }
        Ok(Some(search))
    }

    /// Describes the matches that the search may have missed, if any.
    pub fn limitation(&self) -> Option<String> {
        Some(format!(
            "matches of more than {} KiB in lines of more than {} MiB, such as line {}",
            OVERLAP_BYTES >> 10,
            LINE_BYTES_MAX >> 20,
            self.first_long_line?
        ))
    }
}

impl Matches {
    fn add_example(&mut self, number: u64, quote: String, examples_max: usize) {
        let words = quote.split(|it: char| !it.is_alphanumeric());
        let shape: String = words.filter(|it| !it.contains(char::is_numeric)).collect();
        if self.examples.iter().all(|it| it.shape != shape) {
            self.is_truncated = self.examples.len() == examples_max;
            self.examples.extend((!self.is_truncated).then_some(Example { number, quote, shape }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_log_line_hides_no_other() {
        let log = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&log, "E slow 1\nE slow 2f\nok\nE corrupt\n").unwrap();
        let patterns = [Regex::new("^E").unwrap()];
        let search =
            |most| Search::run(log.path(), &patterns, most).unwrap().unwrap().matches.remove(0);
        let examples = search(2).examples.into_iter().map(|it| (it.number, it.quote));
        assert_eq!(examples.collect::<Vec<_>>(), [(1, "E slow 1".into()), (4, "E corrupt".into())]);
        assert!(search(1).is_truncated && !search(2).is_truncated);
        assert_eq!(search(0).count, 3);
    }
}
