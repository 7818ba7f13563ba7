//! Parses one event of a Jepsen history: a map with `:type`, `:process`, `:f`, `:value` and a few
//! more.
//!
//! ```text
//! {:index 0, :time 120000, :type :invoke, :process 3, :f :write, :value 42}
//! #jepsen.history.Op{:index 0, …}      the same, as newer versions print it
//! ```
//!
//! `:index` is skipped, because the order of the file already has it, and so are unknown keys.

use std::borrow::Cow;

use super::form::Form;
use super::kafka::ConsumerFields;
use super::lexer::{Fault, Lexer, Token, unexpected};
use crate::event::{FINAL, Kind, Process};

/// A parsed event. Its forms may borrow from the text.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct ParsedEvent<'t> {
    /// The line of the file, from one.
    pub line: usize,
    /// Nanoseconds since the run began, if recorded.
    pub time: Option<i64>,
    pub process: Process,
    pub kind: Kind,
    /// The name of the function.
    pub f: Cow<'t, str>,
    pub key: Option<Cow<'t, str>>,
    /// The key's [exact spelling](Form::literal), if it is no string. Only invocations need it.
    pub key_literal: Option<String>,
    pub value: Form<'t>,
    pub node: Option<Cow<'t, str>>,
    pub version: Option<Cow<'t, str>>,
    pub error: Option<Cow<'t, str>>,
}

/// The fields of an event while it is being parsed.
#[derive(Default)]
pub(crate) struct Fields<'t> {
    pub(crate) time: Option<i64>,
    pub(crate) process: Option<Process>,
    pub(crate) kind: Option<Kind>,
    pub(crate) f: Form<'t>,
    pub(crate) key: Form<'t>,
    pub(crate) value: Form<'t>,
    pub(crate) node: Form<'t>,
    pub(crate) version: Form<'t>,
    pub(crate) error: Form<'t>,
    pub(crate) is_final: bool,
    pub(crate) consumer: ConsumerFields<'t>,
}

impl<'t> ParsedEvent<'t> {
    /// Parses the fields after the opening brace, up to the closing one.
    pub(crate) fn read(lexer: &mut Lexer<'t>, begin: usize) -> Result<ParsedEvent<'t>, Fault> {
        let mut fields = Fields::default();
        loop {
            let at = lexer.at;
            match lexer.next()? {
                Token::Close(b'}') => break,
                Token::Close(close) => return Err(unexpected(lexer.at - 1, close)),
                Token::End => return Err(Fault::unfinished(begin)),
                Token::Discard => lexer.skip()?,
                Token::Atom(name) => fields.take(name, lexer)?,
                _ => {
                    lexer.at = at;
                    lexer.skip()?;
                    lexer.skip()?;
                }
            }
        }
        fields.whole(begin)
    }

    /// Returns a copy that does not borrow from the text.
    pub(crate) fn into_owned(self) -> ParsedEvent<'static> {
        let owned = |text: Cow<'t, str>| Cow::Owned(text.into_owned());
        ParsedEvent {
            f: owned(self.f),
            key: self.key.map(owned),
            value: self.value.into_owned(),
            node: self.node.map(owned),
            version: self.version.map(owned),
            error: self.error.map(owned),
            ..self
        }
    }
}

impl<'t> Fields<'t> {
    fn take(&mut self, name: &[u8], lexer: &mut Lexer<'t>) -> Result<(), Fault> {
        let at = lexer.place();
        match name {
            b":time" => self.time = time(&Form::read(lexer)?, at)?,
            b":process" => self.process = Some(process(&Form::read(lexer)?, at)?),
            b":type" => self.kind = Some(kind(&Form::read(lexer)?, at)?),
            b":f" => self.f = Form::read(lexer)?,
            b":key" => self.key = Form::read(lexer)?,
            b":value" => self.value = Form::read(lexer)?,
            b":node" => self.node = Form::read(lexer)?,
            b":version" => self.version = Form::read(lexer)?,
            b":error" => self.error = reason(lexer)?,
            b":final?" => self.is_final = is_final(&Form::read(lexer)?, at)?,
            b":seek-to-beginning?" => self.consumer.seek_to_beginning = Form::read(lexer)?,
            b":rebalance-log" => self.consumer.rebalance_log = Form::read(lexer)?,
            _ => lexer.skip()?,
        }
        Ok(())
    }

    /// Builds the event that begins at offset `begin`. *Errors* if a required field is missing.
    pub(crate) fn whole(mut self, begin: usize) -> Result<ParsedEvent<'t>, Fault> {
        let missing = |name: &str| Fault::wrong(begin, format!("an event without {name}"));
        if self.process.is_none() && self.f == Form::Nil && self.kind == Some(Kind::Info) {
            // A note between the events, such as one on the phase of the test.
            (self.process, self.kind) = (Some(Process::Nemesis), Some(Kind::Info));
        }
        if self.process.is_none() && self.value.is_transaction() {
            // Examples for Elle leave out the process if transactions follow each other.
            self.process = Some(Process::Client(0));
        }
        let process = self.process.ok_or_else(|| missing(":process"))?;
        if self.f == Form::Nil && self.value.is_transaction() {
            // Elle's own histories contain only transactions, and leave out `:f`.
            self.f = Form::Text("txn".into());
        }
        if process != Process::Nemesis && self.f == Form::Nil {
            return Err(missing(":f"));
        }
        let value = self.consumer.merge_into(self.f.name(), self.value);
        Ok(ParsedEvent {
            line: 0,
            time: self.time,
            process,
            kind: self.kind.ok_or_else(|| missing(":type"))?,
            f: if self.is_final && process != Process::Nemesis {
                name(self.f) + FINAL
            } else {
                name(self.f)
            },
            key_literal: if self.key == Form::Nil { None } else { self.key.literal() },
            key: written(self.key),
            value,
            node: written(self.node),
            version: written(self.version),
            error: written(self.error),
        })
    }
}

/// Parses the reason of a failure: one form, or several words without quotes, as some clients print
/// an exception.
fn reason<'t>(lexer: &mut Lexer<'t>) -> Result<Form<'t>, Fault> {
    let begin = lexer.place();
    let first = Form::read(lexer)?;
    let end = lexer.at;
    while is_word(lexer.peek()?) {
        lexer.skip()?;
    }
    Ok(if lexer.at == end { first } else { Form::Text(lexer.since(begin)) })
}

/// Whether a token cannot be the name of the next field.
fn is_word(token: Token<'_>) -> bool {
    match token {
        Token::Close(_) | Token::End | Token::Discard => false,
        Token::Atom(name) => !name.starts_with(b":"),
        Token::Open(..) | Token::Text(_) | Token::Tag(_) => true,
    }
}

/// Returns the name in a form, without the colon of a keyword.
fn name(form: Form<'_>) -> Cow<'_, str> {
    match form {
        Form::Keyword(keyword) => keyword[1..].to_owned().into(),
        Form::Text(text) => text,
        other => other.to_string().into(),
    }
}

/// Returns a form as text; `None` for nil.
pub(crate) fn written(form: Form<'_>) -> Option<Cow<'_, str>> {
    match form {
        Form::Nil => None,
        Form::Text(text) | Form::Keyword(text) | Form::Number(text) => Some(text),
        other => Some(other.to_string().into()),
    }
}

/// Returns the time in a form. Some programs write nanoseconds as a string, or as a float.
pub(crate) fn time(form: &Form<'_>, at: usize) -> Result<Option<i64>, Fault> {
    let wrong = || Fault::wrong(at, format!("{form} as :time, where nanoseconds were expected"));
    match form {
        Form::Nil => Ok(None),
        Form::Int(time) => Ok(Some(*time)),
        Form::Number(text) | Form::Text(text) => {
            let time: f64 = text.trim().parse().map_err(|_| wrong())?;
            if time.is_finite() { Ok(Some(time as i64)) } else { Err(wrong()) }
        }
        _ => Err(wrong()),
    }
}

/// Returns the value of `:final?`.
pub(crate) fn is_final(form: &Form<'_>, at: usize) -> Result<bool, Fault> {
    match form {
        Form::Nil => Ok(false),
        Form::Bool(is_final) => Ok(*is_final),
        _ => {
            Err(Fault::wrong(at, format!("{form:#} as :final?, where true or false was expected")))
        }
    }
}

/// Returns the process in a form.
pub(crate) fn process(form: &Form<'_>, at: usize) -> Result<Process, Fault> {
    let number = match form {
        Form::Int(number) => u32::try_from(*number).ok().map(Process::Client),
        named => match named.name() {
            Some("nemesis") => Some(Process::Nemesis),
            name => name.and_then(|name| name.trim().parse().ok()).map(Process::Client),
        },
    };
    let expected = "a number or :nemesis was expected";
    number.ok_or_else(|| Fault::wrong(at, format!("{form} as :process, where {expected}")))
}

/// Returns the kind of event with this name.
pub(crate) fn kind_of(name: &str) -> Option<Kind> {
    Some(match name {
        "invoke" => Kind::Invoke,
        "ok" => Kind::Ok,
        "fail" => Kind::Fail,
        "info" => Kind::Info,
        _ => return None,
    })
}

/// Returns the kind of event in a form.
pub(crate) fn kind(form: &Form<'_>, at: usize) -> Result<Kind, Fault> {
    let expected = ":invoke, :ok, :fail or :info was expected";
    let wrong = || Fault::wrong(at, format!("{form} as :type, where {expected}"));
    form.name().and_then(kind_of).ok_or_else(wrong)
}
