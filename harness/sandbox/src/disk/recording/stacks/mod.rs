//! The call stacks of chosen operations, taken in a second recording.
//!
//! Unwinding stops the program for about a second, so the first recording takes no stacks. The second one finds an
//! operation again by its description and its rank among equal ones. In case the program does not repeat itself, it
//! also takes the stack of an early operation of the same kind.

mod gdb;

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::gdb::Debugger;
use super::{Operation, RecorderOptions, Recording};

/// The highest rank of a similar operation, low enough that a shorter run reaches it.
const SIMILAR_RANK_MAX: usize = 8;

/// Identifies an operation in another recording of the same program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StackRequest {
    exact: Occurrence,
    similar: Occurrence,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Occurrence {
    key: String,
    /// Counts from 1. 0 once it has occurred.
    rank: usize,
}

/// The functions that led to an operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CallStack {
    /// The innermost first.
    pub frames: Vec<Frame>,
    /// False if the second recording differed, so that this is the stack of a similar operation.
    pub is_exact: bool,
}

/// One function of a call stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Frame {
    /// `??` without symbols.
    pub function: String,
    /// The source file, or without `line` the shared library.
    pub file: Option<String>,
    /// The line in the source file.
    pub line: Option<u32>,
}

/// Describes an operation by what is the same in each run.
fn key(operation: &Operation, is_exact: bool) -> Option<String> {
    let caller = operation.caller.as_ref().filter(|it| it.thread != 0)?;
    let bytes = operation.written().map(|it| {
        // The start of a file is usually a header.
        if is_exact {
            [it.start, it.end]
        } else {
            [it.start.min(1), (it.end - it.start).ilog2().into()]
        }
    });
    Some(format!("{} {:?} {bytes:?}", operation.shape()?, caller.system_call))
}

fn stack_file(directory: &Path, request: usize, is_exact: bool) -> PathBuf {
    directory.join(format!("{}-stack-{request}", if is_exact { "exact" } else { "similar" }))
}

impl Recording {
    /// Returns the request for the stack of an operation, unless no thread of the program has made it.
    pub fn stack_request(&self, index: usize) -> Option<StackRequest> {
        let occurrence = |is_exact: bool, rank_max: usize| {
            let own = key(&self.operations[index], is_exact)?;
            let keys = self.operations[..=index].iter().filter_map(|it| key(it, is_exact));
            let rank = keys.filter(|it| *it == own).take(rank_max).count();
            Some(Occurrence { key: own, rank })
        };
        Some(StackRequest {
            exact: occurrence(true, usize::MAX)?,
            similar: occurrence(false, SIMILAR_RANK_MAX)?,
        })
    }
}

impl CallStack {
    /// Whether gdb is installed.
    pub fn is_available() -> bool {
        which::which(gdb::PROGRAM).is_ok()
    }

    /// Reads the stack that the recording in `directory` has taken for an index in [`RecorderOptions::stacks`].
    pub fn read(directory: &Path, request: usize) -> Option<CallStack> {
        [true, false].into_iter().find_map(|is_exact| {
            let output = std::fs::read(stack_file(directory, request, is_exact)).ok()?;
            let frames = gdb::parse(&String::from_utf8_lossy(&output));
            (!frames.is_empty()).then_some(CallStack { frames, is_exact })
        })
    }

    /// Returns the innermost frame whose source is on this machine, and is not part of a standard library.
    pub fn call_site(&self) -> Option<&Frame> {
        let is_own = |file: &String| {
            Path::new(file).is_file()
                && !file.starts_with("/usr/include/")
                && !file.contains("/rustlib/")
        };
        self.frames.iter().find(|it| it.line.is_some() && it.file.as_ref().is_some_and(is_own))
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.file, self.line) {
            (Some(file), Some(line)) => write!(f, "{} at {file}:{line}", self.function),
            (Some(library), None) => write!(f, "{} in {library}", self.function),
            (None, _) => f.write_str(&self.function),
        }
    }
}

pub(super) struct StackCollector {
    requests: Vec<StackRequest>,
    directory: PathBuf,
    debugger: Arc<Debugger>,
}

impl StackCollector {
    pub(super) fn new(options: &RecorderOptions) -> StackCollector {
        StackCollector {
            requests: options.stacks.clone(),
            directory: options.directory.clone(),
            debugger: Arc::default(),
        }
    }

    /// *Requires* that the caller still waits for the result of `operation`.
    pub(super) fn observe(&mut self, operation: &Operation) {
        let Some(caller) = &operation.caller else { return };
        let mut files = Vec::new();
        for (index, request) in self.requests.iter_mut().enumerate() {
            for (wanted, is_exact) in [(&mut request.exact, true), (&mut request.similar, false)] {
                if wanted.rank > 0 && key(operation, is_exact).as_ref() == Some(&wanted.key) {
                    wanted.rank -= 1;
                    files.extend(
                        (wanted.rank == 0).then(|| stack_file(&self.directory, index, is_exact)),
                    );
                }
            }
        }
        if !files.is_empty() {
            Arc::clone(&self.debugger).capture(caller.thread, files);
        }
    }
}
