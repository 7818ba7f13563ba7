//! The parts of the parsers that [`crate::test_support`] exports.

use super::event_interner::EventInterner;
use super::history_importer::HistoryImporter;
pub use super::json::objects::length;
use super::jsonl::block::{Parsed, ParsedLine};
pub use super::jsonl::block::{event, is_blank};
pub use super::recent::{Recent, word};
pub use super::syntax::lexer::{Lexer, Token};
pub use super::syntax::{Form, ParsedEvent, forms};
pub use super::text::blocks::{Blocks, SIZE};
pub use super::text::input::Input;
pub use super::text::scan::{Scan, plain_length};
pub use super::tuples::{Tuples, tells};
use super::{Independent, edn, json};
use crate::ledger::{Datum, Text, Words};

/// Whether the fast path of the EDN parser accepts all of `events`.
pub fn takes_edn_fast_path(events: &[String], independent: Independent) -> bool {
    let mut importer = HistoryImporter::new(independent);
    importer.is_ready()
        && events.iter().all(|text| {
            edn::quick::event(&mut Scan::new(text.as_bytes()))
                .is_some_and(|event| importer.take_fast::<edn::quick::Edn>(event, || 1) == Ok(true))
        })
}

/// Whether the fast path of the JSON lines parser accepts `line`.
pub fn takes_json_fast_path(line: &str) -> bool {
    let Some(event) = json::quick::line(&mut Scan::new(line.as_bytes())) else { return false };
    EventInterner::default().line::<json::quick::Json>(&event, &mut Words::default()).is_some()
}

/// Parses JSON lines without splitting them into blocks. Returns each client event's key and value.
pub fn parse_as_one_block(text: &str) -> Vec<(Option<Text>, Datum)> {
    let mut block = Parsed::default();
    block.read(text.as_bytes(), true);
    let key_and_value = |parsed: &ParsedLine| {
        let ParsedLine::Client(line) = parsed else { return None };
        Some((line.key, line.value))
    };
    block.events.iter().filter_map(key_and_value).collect()
}
