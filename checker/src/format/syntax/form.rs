//! EDN values, as far as histories need them.
//!
//! Vectors and lists are equal, as in Clojure. Sets and maps are sorted, because their printed
//! order has no meaning. A value that is neither an integer nor a text is compared by its spelling,
//! which for numbers is canonical. It never equals a string: `:a` differs from `":a"`, and `2.5` from
//! `"2.5"`. A symbol does, because some recorders print strings without quotes.

use std::borrow::Cow;
use std::fmt::{self, Display, Formatter};

use super::lexer::{DEEPEST, Fault, Lexer, Shape, Token, too_deep, unexpected};
use super::string::{unescaped, utf8};
use crate::event::{Note, Value};
use crate::format::recent::Recent;
use crate::ledger::{Datum, Words};

/// A parsed form. Borrows from the text where possible.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[doc(hidden)]
pub enum Form<'t> {
    #[default]
    Nil,
    Bool(bool),
    Int(i64),
    /// A number that is not an integer, or does not fit into 64 bits.
    Number(Cow<'t, str>),
    /// A string, a symbol or a character.
    Text(Cow<'t, str>),
    /// A keyword, with its colon.
    Keyword(Cow<'t, str>),
    List(Vec<Form<'t>>),
    /// A set; its members ascend.
    Set(Vec<Form<'t>>),
    Map(Vec<(Form<'t>, Form<'t>)>),
    /// A key and its value: the tuple of `jepsen.independent`, if it is printed as such.
    Tuple(Box<(Form<'t>, Form<'t>)>),
}

impl<'t> Form<'t> {
    /// Parses the next form.
    pub fn read(lexer: &mut Lexer<'t>) -> Result<Form<'t>, Fault> {
        let begin = lexer.place();
        match member(lexer, DEEPEST)? {
            Member::Form(form) => Ok(form),
            Member::Close(close) => Err(unexpected(lexer.at - 1, close)),
            Member::End => Err(Fault::unfinished(begin)),
        }
    }

    /// Parses a number in any spelling.
    pub(crate) fn number(text: &str) -> Option<Form<'t>> {
        if let Ok(whole) = text.parse() {
            return Some(Form::Int(whole));
        }
        let text = crate::histories::number::canonical(text)?;
        Some(text.parse().map_or_else(|_| Form::Number(text.into()), Form::Int))
    }

    /// Returns the members of a list of two.
    pub(crate) fn pair(&self) -> Option<(&Form<'t>, &Form<'t>)> {
        match self {
            Form::List(members) => match &members[..] {
                [first, second] => Some((first, second)),
                _ => None,
            },
            Form::Tuple(pair) => Some((&pair.0, &pair.1)),
            _ => None,
        }
    }

    /// Whether this is a transaction in Elle's format, a list of reads and writes of several keys:
    /// `[[:append 3 1] [:r 4 nil]]`.
    pub(crate) fn is_transaction(&self) -> bool {
        let Form::List(members) = self else { return false };
        let is_part = |form: &Form<'_>| match form {
            Form::List(part) => part.len() > 1 && part[0].name().is_some(),
            _ => false,
        };
        !members.is_empty() && members.iter().all(is_part)
    }

    /// Returns the members of a list of two by value, or the form itself if it is none.
    pub(crate) fn into_pair(self) -> Result<(Form<'t>, Form<'t>), Form<'t>> {
        match self {
            Form::List(members) => match <[Form<'_>; 2]>::try_from(members) {
                Ok([first, second]) => Ok((first, second)),
                Err(members) => Err(Form::List(members)),
            },
            Form::Tuple(pair) => Ok(*pair),
            other => Err(other),
        }
    }

    /// Returns a copy that does not borrow from the text.
    pub(crate) fn into_owned(self) -> Form<'static> {
        let owned = |text: Cow<'t, str>| Cow::Owned(text.into_owned());
        match self {
            Form::Nil => Form::Nil,
            Form::Bool(truth) => Form::Bool(truth),
            Form::Int(number) => Form::Int(number),
            Form::Number(text) => Form::Number(owned(text)),
            Form::Text(text) => Form::Text(owned(text)),
            Form::Keyword(text) => Form::Keyword(owned(text)),
            Form::List(members) => Form::List(members.into_iter().map(Form::into_owned).collect()),
            Form::Set(members) => Form::Set(members.into_iter().map(Form::into_owned).collect()),
            Form::Map(entries) => {
                let entry =
                    |(key, value): (Form<'t>, Form<'t>)| (key.into_owned(), value.into_owned());
                Form::Map(entries.into_iter().map(entry).collect())
            }
            Form::Tuple(pair) => Form::Tuple(Box::new((pair.0.into_owned(), pair.1.into_owned()))),
        }
    }

    /// Whether [`written`](super::written) returns `text` for this form, or the form is nil and
    /// `text` is `nil`.
    pub(crate) fn is_written(&self, text: &str) -> bool {
        match self {
            Form::Text(own) | Form::Keyword(own) | Form::Number(own) => own == text,
            other => other.to_string() == text,
        }
    }

    /// Returns the form as text with its strings quoted, unless it is a string itself.
    pub(crate) fn literal(&self) -> Option<String> {
        (!matches!(self, Form::Text(_))).then(|| format!("{self:#}"))
    }

    /// Returns a name: a text, or a keyword without its colon.
    pub(crate) fn name(&self) -> Option<&str> {
        match self {
            Form::Text(text) => Some(text),
            Form::Keyword(keyword) => Some(&keyword[1..]),
            _ => None,
        }
    }

    /// Converts the form to a client's value, with texts numbered in `words`.
    pub(crate) fn datum(&self, words: &mut Words, recent: &mut Recent) -> Datum {
        let mut list = |members: &mut dyn Iterator<Item = &Form<'t>>| {
            let members: Vec<Datum> = members.map(|form| form.datum(words, recent)).collect();
            words.list(&members)
        };
        match self {
            Form::Nil => Datum::Nil,
            Form::Bool(truth) => Datum::Bool(*truth),
            Form::Int(number) => Datum::Int(*number),
            Form::Number(text) | Form::Text(text) | Form::Keyword(text) => {
                let text = recent.text(words, text.as_bytes()).expect("a `str` is valid UTF-8");
                if matches!(self, Form::Text(_)) { Datum::Text(text) } else { Datum::Literal(text) }
            }
            Form::List(members) => Datum::List(list(&mut members.iter())),
            Form::Set(members) => {
                let sorted = list(&mut members.iter());
                Datum::List(words.mark_as_set(sorted))
            }
            Form::Tuple(pair) => Datum::List(list(&mut [&pair.0, &pair.1].into_iter())),
            Form::Map(entries) => {
                let mut pairs = Vec::with_capacity(entries.len());
                for (key, value) in entries {
                    let pair = [key.datum(words, recent), value.datum(words, recent)];
                    pairs.push(Datum::List(words.list(&pair)));
                }
                Datum::List(words.list(&pairs))
            }
        }
    }

    /// Converts the form to a value of a nemesis event.
    pub(crate) fn value(&self) -> Value {
        match self {
            Form::Nil => Value::Nil,
            Form::Bool(truth) => Value::Bool(*truth),
            Form::Int(number) => Value::Int(*number),
            Form::Number(text) | Form::Text(text) | Form::Keyword(text) => {
                Value::Text(text.to_string())
            }
            Form::Map(entries) => {
                let entry = |(key, value): &(Form<'t>, Form<'t>)| (key.label(), value.json());
                Value::Note(entries.iter().map(entry).collect::<Note>())
            }
            Form::Tuple(pair) => Value::List(vec![pair.0.value(), pair.1.value()]),
            Form::List(members) | Form::Set(members) => {
                let number = |form: &Form<'t>| match form {
                    Form::Int(number) => Some(*number),
                    _ => None,
                };
                let numbers: Option<Vec<i64>> = members.iter().map(number).collect();
                let values = || members.iter().map(Form::value).collect();
                numbers.map_or_else(|| Value::List(values()), Value::Set)
            }
        }
    }

    fn label(&self) -> String {
        self.name().map_or_else(|| self.to_string(), str::to_owned)
    }

    fn json(&self) -> serde_json::Value {
        match self {
            Form::Nil => serde_json::Value::Null,
            Form::Bool(truth) => (*truth).into(),
            Form::Int(number) => (*number).into(),
            Form::Number(text) => {
                let number = text.parse().map(serde_json::Value::Number);
                number.unwrap_or_else(|_| text.as_ref().into())
            }
            Form::Text(text) | Form::Keyword(text) => text.as_ref().into(),
            Form::List(members) | Form::Set(members) => members.iter().map(Form::json).collect(),
            Form::Tuple(pair) => [pair.0.json(), pair.1.json()].into_iter().collect(),
            Form::Map(entries) => {
                entries.iter().map(|(key, value)| (key.label(), value.json())).collect()
            }
        }
    }
}

/// The next element within brackets.
enum Member<'t> {
    Form(Form<'t>),
    Close(u8),
    End,
}

fn member<'t>(lexer: &mut Lexer<'t>, depth: usize) -> Result<Member<'t>, Fault> {
    let mut tag: Option<&[u8]> = None;
    loop {
        let begin = lexer.place();
        let form = match lexer.next()? {
            Token::Discard => {
                lexer.skip()?;
                continue;
            }
            Token::Tag(name) => {
                tag = Some(name);
                continue;
            }
            Token::End => return Ok(Member::End),
            Token::Close(close) if tag.is_some() => return Err(unexpected(lexer.at - 1, close)),
            Token::Close(close) => return Ok(Member::Close(close)),
            Token::Text(raw) => Form::Text(unescaped(raw, begin)?),
            Token::Atom(text) => atom(text, begin)?,
            Token::Open(shape, close) => collection(lexer, shape, close, depth)?,
        };
        return Ok(Member::Form(match tag {
            Some(tag) if tag.ends_with(b"Tuple") => tuple(form),
            _ => form,
        }));
    }
}

/// Parses an atom; `begin` is its offset in the text.
fn atom(text: &[u8], begin: usize) -> Result<Form<'_>, Fault> {
    match text {
        b"nil" => return Ok(Form::Nil),
        b"true" => return Ok(Form::Bool(true)),
        b"false" => return Ok(Form::Bool(false)),
        _ => {}
    }
    let text = utf8(text, begin)?;
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    if unsigned.starts_with(|first: char| first.is_ascii_digit()) {
        return Form::number(text)
            .ok_or_else(|| Fault::wrong(begin, format!("not a number: {text}")));
    }
    Ok(match text.strip_prefix(':') {
        Some("") => return Err(Fault::wrong(begin, "a keyword without a name")),
        Some(_) => Form::Keyword(text.into()),
        None if matches!(text, "##NaN" | "##Inf" | "##-Inf") => Form::Number(text.into()),
        None => Form::Text(text.into()),
    })
}

fn collection<'t>(
    lexer: &mut Lexer<'t>,
    shape: Shape,
    close: u8,
    depth: usize,
) -> Result<Form<'t>, Fault> {
    let begin = lexer.at - 1;
    let depth = depth.checked_sub(1).ok_or_else(|| too_deep(begin))?;
    let mut members = Vec::new();
    loop {
        match member(lexer, depth)? {
            Member::Form(form) => members.push(form),
            Member::End => return Err(Fault::unfinished(begin)),
            Member::Close(found) if found == close => break,
            Member::Close(found) => return Err(unexpected(lexer.at - 1, found)),
        }
    }
    match shape {
        Shape::List => Ok(Form::List(members)),
        Shape::Set => {
            members.sort_unstable();
            Ok(Form::Set(members))
        }
        Shape::Map => entries(members, begin),
    }
}

fn entries(members: Vec<Form<'_>>, begin: usize) -> Result<Form<'_>, Fault> {
    let mut entries = Vec::with_capacity(members.len() / 2);
    let mut members = members.into_iter();
    while let Some(key) = members.next() {
        let missing = || Fault::wrong(begin, "a map with a key that has no value");
        entries.push((key, members.next().ok_or_else(missing)?));
    }
    entries.sort_unstable();
    Ok(Form::Map(entries))
}

/// Converts `form` to a tuple if it is a vector of two, or a map of `:key` and `:value`.
fn tuple(form: Form<'_>) -> Form<'_> {
    match form {
        Form::List(members) => match <[Form<'_>; 2]>::try_from(members) {
            Ok([key, value]) => Form::Tuple(Box::new((key, value))),
            Err(members) => Form::List(members),
        },
        Form::Map(entries) => {
            let field = |name: &str| {
                let found = entries.iter().find(|(key, _)| key.name() == Some(name));
                found.map(|(_, value)| value.clone())
            };
            match (field("key"), field("value")) {
                (Some(key), Some(value)) => Form::Tuple(Box::new((key, value))),
                _ => Form::Map(entries),
            }
        }
        other => other,
    }
}

/// The alternate format, `{:#}`, quotes strings.
impl Display for Form<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let quotes = f.alternate();
        let show = |form: &Form<'_>| if quotes { format!("{form:#}") } else { form.to_string() };
        let spaced = |f: &mut Formatter<'_>, members: &mut dyn Iterator<Item = String>| {
            f.write_str(&members.collect::<Vec<_>>().join(" "))
        };
        match self {
            Form::Nil => f.write_str("nil"),
            Form::Bool(truth) => write!(f, "{truth}"),
            Form::Int(number) => write!(f, "{number}"),
            Form::Text(text) if quotes => write!(f, "{text:?}"),
            Form::Number(text) | Form::Text(text) | Form::Keyword(text) => f.write_str(text),
            Form::Tuple(pair) => write!(f, "[{} {}]", show(&pair.0), show(&pair.1)),
            Form::List(members) | Form::Set(members) => {
                f.write_str("[")?;
                spaced(f, &mut members.iter().map(show))?;
                f.write_str("]")
            }
            Form::Map(entries) => {
                f.write_str("{")?;
                spaced(
                    f,
                    &mut entries
                        .iter()
                        .map(|(key, value)| format!("{} {}", show(key), show(value))),
                )?;
                f.write_str("}")
            }
        }
    }
}
