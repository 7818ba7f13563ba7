//! Parses histories in Jepsen's format: `history.edn`, with one map a line, or one vector of maps.
//!
//! ```text
//! file -Source-> text, one part at a time -quick (fast path)--> HistoryImporter -> ledger
//!                                         -syntax (slow path)-> HistoryImporter
//! ```

pub(super) mod quick;
mod subhistory;
mod write;

use std::io::Read;

pub use subhistory::write_subhistory;
pub use write::{Keys, write_edn};

use quick::Edn;

use crate::format::history_importer::HistoryImporter;
use crate::format::options::Order;
use crate::format::syntax::lexer::{self, Lexer, Shape, Token};
use crate::format::syntax::{Fault, ParsedEvent};
use crate::format::text::parts::{PART, Parts};
use crate::format::text::scan::Scan;
use crate::format::tuples::Independent;
use crate::history::{History, HistoryError};

/// Parses a history in EDN.
pub(crate) fn read(
    reader: impl Read,
    independent: Independent,
    order: Order,
) -> Result<History, HistoryError> {
    let mut source = Source::new(reader);
    let mut importer = HistoryImporter::new(independent).ordered_by(order);
    while source.tell(&mut importer)? {}
    importer.finish()
}

/// A file, and the state of the bracket around its events.
struct Source<R> {
    parts: Parts<R>,
    /// The closing bracket of the vector that contains all events, while the parser is inside it.
    inside: Option<u8>,
}

/// The result of one step through the text.
#[expect(clippy::large_enum_variant, reason = "nearly every step is an event, and none is stored")]
enum Step<'t> {
    Event(ParsedEvent<'t>),
    Enter(u8),
    Leave,
    End,
}

impl<R: Read> Source<R> {
    fn new(reader: R) -> Source<R> {
        Source { parts: Parts::new(reader), inside: None }
    }

    /// Passes events to `importer` as long as the fast path can parse them.
    fn import_fast(&mut self, importer: &mut HistoryImporter) -> Result<(), HistoryError> {
        let Parts { text, at, is_last, place, .. } = &mut self.parts;
        while importer.is_ready() {
            let mut scan = Scan::new(&text[*at..]);
            let Some(usual) = quick::event(&mut scan) else { break };
            let mut line = || {
                place.go_on(text, Lexer::new(text, *at, *is_last).place());
                place.line
            };
            match importer.take_fast::<Edn>(usual, &mut line) {
                Ok(true) => *at = text.len() - scan.rest().len(),
                Ok(false) => break,
                Err(message) => return Err(HistoryError::Order { line: line(), message }),
            }
        }
        Ok(())
    }

    /// Passes events to `importer`, up to and including the first one that needs the slow path.
    /// Returns false at the end of the file.
    fn tell(&mut self, importer: &mut HistoryImporter) -> Result<bool, HistoryError> {
        loop {
            self.import_fast(importer)?;
            let parts = &mut self.parts;
            let mut lexer = Lexer::new(&parts.text, parts.at, parts.is_last);
            match step(&mut lexer, self.inside) {
                Ok((_, Step::End)) | Err(Fault { message: None, .. }) if !parts.is_last => {
                    self.fill()?;
                }
                Ok((begin, step)) => {
                    parts.place.go_on(&parts.text, begin);
                    match step {
                        Step::End if self.inside.is_some() => return self.cut(importer),
                        Step::End => return Ok(false),
                        Step::Enter(close) => self.inside = Some(close),
                        Step::Leave => self.inside = None,
                        Step::Event(mut event) => {
                            parts.at = lexer.at;
                            event.line = parts.place.line;
                            return importer.take(event).map(|()| true);
                        }
                    }
                    parts.at = lexer.at;
                }
                Err(Fault { message: None, .. }) => return self.cut(importer),
                Err(Fault { message: Some(message), at }) => return Err(parts.mistake(at, message)),
            }
        }
    }

    /// Reads more of the file. A long event is read to its end before it is parsed again, so that one beyond
    /// the limit is refused without building its forms.
    fn fill(&mut self) -> Result<(), HistoryError> {
        let parts = &mut self.parts;
        let is_long = parts.text.len() - parts.at >= PART / 2;
        let is_unfinished = |text: &[u8]| {
            let mut lexer = Lexer::new(text, 0, false);
            matches!(lexer.peek(), Ok(Token::Open(Shape::Map, _) | Token::Tag(_)))
                && (!text.contains(&b'}') || lexer.skip().is_err_and(|it| it.message.is_none()))
        };
        parts.fill()?;
        while is_long && !parts.is_last && is_unfinished(&parts.text) {
            parts.fill()?;
        }
        Ok(())
    }

    /// Handles a file that ends within an event or the vector of events.
    fn cut(&mut self, importer: &mut HistoryImporter) -> Result<bool, HistoryError> {
        let begin = Lexer::new(&self.parts.text, self.parts.at, true).place();
        let line = self.parts.cut(begin, b":process")?;
        importer.end_early(line).map(|()| false)
    }
}

/// Consumes the next event, or a bracket around all events. Returns where it begins.
fn step<'t>(lexer: &mut Lexer<'t>, inside: Option<u8>) -> Result<(usize, Step<'t>), Fault> {
    // Whether a record name comes directly before the map: `jepsen.history.Op{…}`.
    let mut named = false;
    let mut first = None;
    loop {
        let at = lexer.place();
        let token = lexer.next()?;
        let begin = *first.get_or_insert(at);
        match token {
            Token::Discard => {
                lexer.skip()?;
                first = None;
            }
            Token::Tag(_) => named = true,
            Token::Open(Shape::Map, _) => {
                let event =
                    ParsedEvent::read(lexer, begin).map_err(|fault| lexer.cut_short(fault))?;
                return Ok((begin, Step::Event(event)));
            }
            Token::Open(Shape::List, close) if inside.is_none() && !named => {
                return Ok((begin, Step::Enter(close)));
            }
            Token::Close(close) if inside == Some(close) && !named => {
                return Ok((begin, Step::Leave));
            }
            Token::End if named => return Err(Fault::unfinished(begin)),
            Token::End => return Ok((begin, Step::End)),
            Token::Close(close) => return Err(lexer::unexpected(at, close)),
            // At the end of the file, the word may be a truncated record name.
            Token::Atom(name) if name[0].is_ascii_alphabetic() => {
                return Err(lexer.cut_short(Fault::wrong(at, no_event(token))));
            }
            other => return Err(Fault::wrong(at, no_event(other))),
        }
    }
}

fn no_event(token: Token<'_>) -> String {
    let found = match token {
        Token::Open(Shape::Set, _) => "a set".to_owned(),
        Token::Open(..) => "a vector within a vector".to_owned(),
        Token::Text(text) => format!("the string \"{:.40}\"", String::from_utf8_lossy(text)),
        Token::Atom(text) => format!("{:.40}", String::from_utf8_lossy(text)),
        Token::Tag(_) | Token::Discard | Token::Close(_) | Token::End => {
            "something else".to_owned()
        }
    };
    format!("{found}, where an event was expected: a map of :process, :type, :f and :value")
}
