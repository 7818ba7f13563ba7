//! One file operation of a server, and its shape: the part that is the same in every run.

use std::{fmt, io};

use itertools::Itertools as _;
use regex_lite::Regex;

use crate::disk::{FileOperation, FilePattern, glob};

/// A file operation that is about to be carried out.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub(in crate::disk) struct Call {
    pub(in crate::disk) operation: FileOperation,
    /// Relative to the data directory. A rename has the old and the new path.
    pub(in crate::disk) paths: Vec<String>,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.operation, self.paths.join(" to ").replace(char::is_control, "?"))
    }
}

impl Call {
    pub(in crate::disk) fn shape(&self) -> String {
        shape(&self.to_string())
    }
}

/// Returns `text` with `*` in place of numbers and of words that look random.
pub(in crate::disk) fn shape(text: &str) -> String {
    let words =
        text.as_bytes().chunk_by(|a, b| a.is_ascii_alphanumeric() == b.is_ascii_alphanumeric());
    let bytes = words.flat_map(|word| if is_generated(word) { &b"*"[..] } else { word });
    let bytes = bytes.map(|&it| if it.is_ascii_digit() { b'*' } else { it });
    String::from_utf8_lossy(&bytes.dedup_by(|a, b| [*a, *b] == *b"**").collect_vec()).into_owned()
}

/// Guesses whether `word` is a hexadecimal number or a temporary name.
fn is_generated(word: &[u8]) -> bool {
    let class = |it: &u8| (it.is_ascii_digit(), it.is_ascii_uppercase());
    let runs = word.chunk_by(|a, b| class(a) == class(b)).count();
    word.iter().all(u8::is_ascii_hexdigit) && (word.len() >= 4 || runs > 1)
        || word.len() >= 6 && (runs > 2 || word.starts_with(b"tmp"))
}

/// Counts the calls that match a pattern.
pub(in crate::disk) struct Counter {
    pub(in crate::disk) pattern: FilePattern,
    files: Regex,
    pub(in crate::disk) count: u64,
}

impl Counter {
    pub(in crate::disk) fn new(pattern: FilePattern) -> io::Result<Counter> {
        Ok(Counter { files: glob(&pattern.files)?, pattern, count: 0 })
    }

    /// Counts `call` if it matches, and returns whether it does.
    pub(in crate::disk) fn add(&mut self, call: &Call) -> bool {
        let FilePattern { operations, files } = &self.pattern;
        let is_match = (operations.is_empty() || operations.contains(&call.operation))
            && (files.is_empty() || call.paths.iter().any(|path| self.files.is_match(path)));
        self.count += u64::from(is_match);
        is_match
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(operation: FileOperation, paths: &str) -> Call {
        Call { operation, paths: paths.split(' ').map(str::to_owned).collect() }
    }

    #[test]
    fn a_shape_has_no_numbers_and_no_random_names() {
        for (path, shape) in [
            ("wal/000000000000000a-00000000000003e8.wal", "wal/*-*.wal"),
            ("snap/db.tmp.8146", "snap/db.tmp.*"),
            ("3f/segment12.Xa9bQz", "*/segment*.*"),
            ("tmpqwertzui", "*"),
            ("größe\nMANIFEST", "größe?MANIFEST"),
        ] {
            assert_eq!(call(FileOperation::Write, path).shape(), format!("write {shape}"));
        }
    }

    #[test]
    fn a_pattern_needs_the_operation_and_either_path() {
        let pattern =
            FilePattern { operations: vec![FileOperation::Rename], files: "*.log".into() };
        let mut counter = Counter::new(pattern).unwrap();
        assert!(counter.add(&call(FileOperation::Rename, "new wal/1.log")));
        assert!(!counter.add(&call(FileOperation::Rename, "new wal/1.logs")));
        assert!(!counter.add(&call(FileOperation::Write, "wal/1.log")));
        assert_eq!(counter.count, 1);
    }
}
