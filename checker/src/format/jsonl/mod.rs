//! Parses JSON lines, schism's own format, with one event a line, on several threads.
//!
//! ```text
//! file -Blocks-> text -Parsed (workers)-> lines in numbers of their block -Pairing-> ledger
//!          round k+1             round k                               round k-1
//! ```
//!
//! A round is a few blocks for each thread. While the workers parse one round, the calling thread
//! pairs the events of the previous round and reads the next: three stages without queues or locks,
//! and at most three rounds in memory. Lines are paired in order, so the first error of the file is
//! the one reported.
//!
//! `json::quick` is the fast path for common lines. All others are parsed by `serde_json`, which alone
//! defines what an event is and reports errors.

pub(super) mod block;
pub(super) mod growing;

use std::io::Read;

use self::block::{Parsed, ParsedLine};
use crate::event::Event;
use crate::format::history_importer::cut_short;
use crate::format::text::blocks::Blocks;
use crate::histories::input_report::InputReport;
use crate::histories::pairing::{Line, Pairing, UNTIMED};
use crate::history::{History, HistoryError};

/// How many blocks a thread parses in a round: enough that all threads finish at about the same
/// time.
const SHARE: usize = 2;

/// Parses JSON lines. If `is_strict`, a truncated last line and values that schism never writes are
/// errors.
pub(crate) fn read(reader: impl Read, is_strict: bool) -> Result<History, HistoryError> {
    let mut joined = Joined::default();
    joined.read(reader, is_strict)?;
    joined.finish(is_strict)
}

/// Joins blocks in their order.
#[derive(Default)]
struct Joined {
    pairing: Pairing,
    /// The number of lines joined so far.
    lines: usize,
    /// The error of the last line, if it is only truncated.
    cut: Option<HistoryError>,
}

impl Joined {
    /// Parses and pairs all lines of `reader`.
    fn read(&mut self, reader: impl Read, is_strict: bool) -> Result<(), HistoryError> {
        let most = SHARE * rayon::current_num_threads();
        let mut blocks = Blocks::new(reader);
        let mut texts = blocks.take(most);
        // The blocks of the previous round, and those of the current one.
        let (mut parsed, mut fresh) = (Vec::new(), Vec::new());
        while !(texts.is_empty() && parsed.is_empty()) {
            fresh.resize_with(texts.len(), Parsed::default);
            let following = rayon::in_place_scope(|scope| {
                for (text, block) in texts.iter().zip(&mut fresh) {
                    scope.spawn(move |_| block.read(text, is_strict));
                }
                parsed.iter_mut().try_for_each(|block| self.take(block))?;
                Ok(blocks.take(most))
            })?;
            blocks.give_back(std::mem::replace(&mut texts, following));
            std::mem::swap(&mut parsed, &mut fresh);
        }
        match blocks.failure() {
            Some(source) => Err(HistoryError::Read { line: self.lines + 1, source }),
            None => Ok(()),
        }
    }

    /// Pairs the events of a block, up to its first invalid line.
    fn take(&mut self, block: &mut Parsed) -> Result<(), HistoryError> {
        if !block.is_empty()
            && let Some(cut) = self.cut.take()
        {
            return Err(cut);
        }
        let begin = self.lines;
        let pairing = &mut self.pairing;
        let translation = pairing.words().adopt(&block.words);
        let functions: Result<Vec<u16>, String> =
            block.functions.iter().map(|f| pairing.function(f)).collect();
        let functions =
            functions.map_err(|message| HistoryError::Order { line: begin + 1, message })?;
        if block.has_empty_lines() {
            pairing.count_events();
        }
        let lines = block.lines();
        let mut take = |parsed: ParsedLine| match parsed {
            ParsedLine::Client(line) => {
                let line = line.translated(&translation, &functions);
                pairing.client(Line { time: below(begin, line.time), ..line })
            }
            ParsedLine::Nemesis(event) => {
                pairing.nemesis(Event { time: below(begin, event.time), ..*event })
            }
        };
        let refused = block.events.drain(..).enumerate().find_map(|(index, parsed)| {
            let message = take(parsed).err()?;
            Some((index, message))
        });
        if let Some((index, message)) = refused {
            return Err(HistoryError::Order { line: begin + block.line_of(index), message });
        }
        self.lines += lines;
        match block.mistake.take() {
            Some(mistake) if mistake.is_cut => self.cut = Some(mistake.below(begin)),
            Some(mistake) => return Err(mistake.below(begin)),
            None => {}
        }
        Ok(())
    }

    fn finish(self, is_strict: bool) -> Result<History, HistoryError> {
        match self.cut {
            None => Ok(History::of(self.pairing)),
            Some(_) if !is_strict && self.pairing.lines() > 0 => {
                let mut report = InputReport::default();
                report.truncate(cut_short(self.lines + 1));
                Ok(History::of(self.pairing).with_input(report))
            }
            Some(cut) => Err(cut),
        }
    }
}

/// Adjusts a time from a block that comes after this many lines. If a line number stands for the
/// time, it was counted within the block.
#[inline]
fn below(lines: usize, time: u64) -> u64 {
    if time & UNTIMED == 0 { time } else { time + lines as u64 }
}
