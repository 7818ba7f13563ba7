//! Parses the text format of Plume, which `PolySI` and AWDIT also read: one step of a transaction a line.
//!
//! ```text
//! w(key,value,session,transaction)
//! r(key,value,session,transaction)
//! ```
//!
//! All four are integers. Registers begin as 0, and transaction -1 stands for any aborted one. The lines
//! of a session are in its order; nothing orders different sessions.

use std::io::Read;

use hashbrown::HashMap;

use crate::event::{Function, Kind, Value};
use crate::format::text::blocks::Blocks;
use crate::histories::pairing::{Line, Pairing, UNTIMED};
use crate::history::{History, HistoryError};
use crate::ledger::{Aside, Datum, PackedStep};

const ABORTED: i64 = -1;

/// The most steps for which there are numbers of packed lists.
const STEPS_MOST: usize = (1 << 29) - 1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Transaction {
    session: i64,
    id: i64,
    /// The line of its first step, from one.
    line: usize,
}

#[derive(Default)]
struct Reader {
    steps: Vec<PackedStep>,
    transactions: Vec<Transaction>,
    /// The id and the index of the latest committed transaction of each session. Never iterated.
    latest: HashMap<i64, (i64, u32)>,
    /// Whether the ids of some session do not ascend, so that one may occur twice.
    may_repeat_ids: bool,
}

/// Whether `text` begins like a step.
pub(super) fn is_plume(text: &[u8]) -> bool {
    matches!(text, [b'r' | b'w', b'(', b'-' | b'0'..=b'9', ..])
}

pub(super) fn read(input: impl Read) -> Result<History, HistoryError> {
    let (mut blocks, mut reader, mut line) = (Blocks::new(input), Reader::default(), 0);
    while let Some(block) = blocks.take(1).pop() {
        let (mut start, unended) = (0, (!block.ends_with(b"\n")).then_some(block.len()));
        for end in memchr::memchr_iter(b'\n', &block).chain(unended) {
            line += 1;
            let error = |message: &str| HistoryError::Syntax {
                line,
                column: 1,
                message: message.to_owned(),
            };
            reader.add(block[start..end].trim_ascii(), line).map_err(error)?;
            start = end + 1;
        }
        blocks.give_back(vec![block]);
    }
    match blocks.failure() {
        Some(source) => Err(HistoryError::Read { line: line + 1, source }),
        None => reader.finish(),
    }
}

impl Reader {
    fn add(&mut self, text: &[u8], line: usize) -> Result<(), &'static str> {
        if text.is_empty() {
            return Ok(());
        }
        let (is_write, [key, value, session, id]) = parse(text)
            .ok_or("expected r(key,value,session,transaction) or w(…), with 64-bit integers")?;
        if self.steps.len() == STEPS_MOST {
            return Err("a history must have fewer than 2^29 steps");
        }
        let mut txn = self.transactions.len() as u32;
        let last = self.transactions.last().filter(|it| (it.session, it.id) == (session, id));
        if last.is_some() && id != ABORTED {
            txn -= 1;
        } else if id != ABORTED {
            let latest = self.latest.entry(session).or_insert((id, txn));
            self.may_repeat_ids |= id < latest.0;
            if latest.0 != id {
                *latest = (id, txn);
            }
            txn = latest.1;
        }
        if txn as usize == self.transactions.len() {
            self.transactions.push(Transaction { session, id, line });
        }
        self.steps.push(PackedStep { key, value, txn, is_write });
        Ok(())
    }

    fn finish(self) -> Result<History, HistoryError> {
        if let Some(Transaction { session, id, line }) = self.resumed() {
            let message =
                format!("session {session} continues transaction {id} after it began another");
            return Err(HistoryError::Order { line, message });
        }
        let mut pairing = Pairing::of_events();
        let f = pairing.function(&Function::Txn).expect("it is the first function");
        let lists = pairing.words().pack(self.steps);
        // Sessions keep their numbers unless one does not fit a process.
        let fit = self.transactions.iter().all(|it| u32::try_from(it.session).is_ok());
        let mut renumbered = HashMap::new();
        for (Transaction { session, id, line }, list) in self.transactions.into_iter().zip(lists) {
            let (own, next) =
                (u32::try_from(session).ok().filter(|_| fit), renumbered.len() as u32);
            let process = own.unwrap_or_else(|| *renumbered.entry(session).or_insert(next));
            let (time, value, aside) = (UNTIMED | line as u64, Datum::List(list), Aside::default());
            for kind in [Kind::Invoke, if id == ABORTED { Kind::Fail } else { Kind::Ok }] {
                let event = Line {
                    time,
                    process,
                    kind,
                    f,
                    key: None,
                    key_literal: None,
                    node: None,
                    value,
                    aside,
                    waited: 0,
                };
                pairing.client(event).map_err(|message| HistoryError::Order { line, message })?;
            }
        }
        Ok(History::of(pairing).without_real_time().starting_with(&Value::Int(0)))
    }

    /// Returns a transaction whose steps have those of another of its session between them.
    fn resumed(&self) -> Option<Transaction> {
        let mut sorted = self.may_repeat_ids.then(|| self.transactions.clone())?;
        sorted.retain(|it| it.id != ABORTED);
        sorted.sort_unstable();
        let same = sorted.chunk_by(|a, b| (a.session, a.id) == (b.session, b.id));
        same.filter_map(|parts| parts.get(1).copied()).min_by_key(|it| it.line)
    }
}

/// Returns whether the line is a write, and its four numbers.
fn parse(line: &[u8]) -> Option<(bool, [i64; 4])> {
    let [action @ (b'r' | b'w'), b'(', rest @ ..] = line else { return None };
    let (mut numbers, mut rest) = ([0; 4], rest);
    for (number, separator) in numbers.iter_mut().zip(b",,,)") {
        (*number, rest) = integer(rest.trim_ascii_start())?;
        rest = rest.split_first().filter(|(next, _)| *next == separator)?.1;
    }
    rest.is_empty().then_some((*action == b'w', numbers))
}

/// Splits off an integer. Unsigned ones from 2^63 on wrap around, as Java's tools print them.
fn integer(text: &[u8]) -> Option<(i64, &[u8])> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    let (mut magnitude, mut rest) = (0_u64, digits);
    while let [digit @ b'0'..=b'9', after @ ..] = rest {
        magnitude = magnitude.checked_mul(10)?.checked_add(u64::from(digit - b'0'))?;
        rest = after;
    }
    let is_negative = digits.len() < text.len();
    let number =
        if is_negative { 0_i64.checked_sub_unsigned(magnitude)? } else { magnitude.cast_signed() };
    (rest.len() < digits.len()).then_some((number, rest))
}
