//! Reads what the nodes of the bundled store have recorded: events of replication, and request traces.
//!
//! `store/src/events/format.rs` describes the files. No verdict depends on them, so damaged lines are skipped.

mod event;
mod trace;

use std::path::Path;

use logs::LogReader;

pub(crate) use event::{Mechanism, StoreEvent};
pub(super) use trace::TraceCache;
pub(crate) use trace::{KeyPlacement, RequestTrace, Responder};

/// The name of the file with a node's events, in its directory.
pub const STORE_EVENTS_FILE: &str = "store-events";
/// The name of the file with its request traces. Only a node on the harness's own machine has one.
pub const STORE_TRACES_FILE: &str = "store-traces";
const VERSION: &str = "1";

/// When the history began, in nanoseconds on the clocks of the harness's machine.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    monotonic: i64,
    wall_clock: i64,
}

impl Origin {
    pub(super) fn parse(wall_clock: &str, monotonic: Option<u64>) -> Option<Origin> {
        let wall_clock = wall_clock.parse::<jiff::Timestamp>().ok()?.as_nanosecond();
        Some(Origin {
            monotonic: monotonic?.try_into().ok()?,
            wall_clock: wall_clock.try_into().ok()?,
        })
    }
}

/// Calls `visit` with the time, the kind and the rest of each line. Skips processes that wrote another version.
fn read_lines(path: &Path, visit: &mut dyn FnMut(i64, &str, &str)) {
    let mut is_known = false;
    for line in LogReader::open(path).ok().flatten().into_iter().flatten().map_while(Result::ok) {
        let Some((time, rest)) = line.text.split_once(' ') else { continue };
        let Some((time, (kind, rest))) = number(time).zip(rest.split_once(' ')) else { continue };
        if kind == "start" {
            is_known = rest.split(' ').next() == Some(VERSION);
        }
        if is_known {
            visit(time, kind, rest);
        }
    }
}

fn number(digits: &str) -> Option<i64> {
    u64::from_str_radix(digits, 16).ok()?.try_into().ok()
}
