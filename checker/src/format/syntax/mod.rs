//! The syntax tree of an event, which the slow paths of all formats produce, and its EDN parser.

mod event;
mod form;
mod kafka;
pub(super) mod lexer;
mod string;

pub use event::ParsedEvent;
pub(crate) use event::{Fields, is_final, kind, kind_of, process, time, written};
pub use form::Form;
pub(crate) use kafka::ConsumerFields;
pub(crate) use lexer::Fault;

use lexer::{Lexer, Token};

/// Parses every form of `text`; `None` if it is not valid EDN.
#[doc(hidden)]
pub fn forms(text: &str) -> Option<Vec<Form<'_>>> {
    let mut lexer = Lexer::new(text.as_bytes(), 0, true);
    let mut forms = Vec::new();
    while lexer.peek().ok()? != Token::End {
        forms.push(Form::read(&mut lexer).ok()?);
    }
    Some(forms)
}

/// Parses the first form of `text` and returns it with the text that follows; `None` if there is no
/// valid form.
pub(crate) fn first_form(text: &str) -> Option<(Form<'_>, &str)> {
    let mut lexer = Lexer::new(text.as_bytes(), 0, true);
    let form = Form::read(&mut lexer).ok()?;
    Some((form, text.get(lexer.at..)?.trim()))
}
