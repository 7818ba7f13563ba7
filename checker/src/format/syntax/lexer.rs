//! Splits EDN, the format in which Jepsen stores histories, into tokens.
//!
//! A token is a slice of the text: nothing is copied, and nesting is left to the parser. The text
//! may be a prefix of a longer one. A token that touches the end of such a prefix returns
//! [`Fault::unfinished`], because it may continue.
//!
//! Source: the EDN format, github.com/edn-format/edn.

use std::borrow::Cow;

/// The deepest nesting of forms that is accepted: more than any history has, and too little to
/// overflow the stack.
pub(crate) const DEEPEST: usize = 128;

/// Why parsing failed.
#[derive(Debug)]
#[doc(hidden)]
pub struct Fault {
    /// Offset in the text, in bytes.
    pub at: usize,
    /// Message that describes the syntax error; `None` if the text ends too early.
    pub message: Option<String>,
}

impl Fault {
    pub(crate) fn unfinished(at: usize) -> Fault {
        Fault { at, message: None }
    }

    pub(crate) fn wrong(at: usize, message: impl Into<String>) -> Fault {
        Fault { at, message: Some(message.into()) }
    }
}

/// The kind of collection that a bracket opens.
#[derive(Clone, Copy, Debug, PartialEq)]
#[doc(hidden)]
pub enum Shape {
    /// A list or a vector; they are treated as equal.
    List,
    Set,
    Map,
}

#[derive(Clone, Copy, Debug, PartialEq)]
#[doc(hidden)]
pub enum Token<'t> {
    /// An opening bracket, with the byte that closes it.
    Open(Shape, u8),
    Close(u8),
    /// A number, a symbol, a keyword, a character, `nil`, `true` or `false`.
    Atom(&'t [u8]),
    /// The content of a string between its quotes, with its escapes.
    Text(&'t [u8]),
    /// A tag for the next form: `#name`, or the name of a record directly before its fields.
    Tag(&'t [u8]),
    /// `#_`: the next form is to be ignored.
    Discard,
    End,
}

/// A position in a text.
#[derive(Clone, Copy)]
#[doc(hidden)]
pub struct Lexer<'t> {
    text: &'t [u8],
    /// The number of bytes consumed so far.
    pub at: usize,
    /// Whether the text is complete, so that nothing can follow it.
    whole: bool,
}

impl<'t> Lexer<'t> {
    pub fn new(text: &'t [u8], at: usize, whole: bool) -> Lexer<'t> {
        Lexer { text, at, whole }
    }

    /// Consumes the next token.
    #[expect(clippy::should_implement_trait, reason = "public only for tests")]
    pub fn next(&mut self) -> Result<Token<'t>, Fault> {
        self.blanks();
        let Some(byte) = self.text.get(self.at) else { return Ok(Token::End) };
        let bracket = |shape, close| Ok(Token::Open(shape, close));
        let begin = self.at;
        self.at += 1;
        match byte {
            b'(' => bracket(Shape::List, b')'),
            b'[' => bracket(Shape::List, b']'),
            b'{' => bracket(Shape::Map, b'}'),
            b')' | b']' | b'}' => Ok(Token::Close(*byte)),
            b'"' => self.string(),
            b'#' => self.dispatch(begin),
            b'\\' => {
                // The character itself may be one that would end any other atom: `\(`.
                self.at += 1;
                self.atom(begin).map(Token::Atom)
            }
            _ => {
                let atom = self.atom(begin)?;
                let is_record = self.text.get(self.at) == Some(&b'{') && atom.contains(&b'.');
                let is_named = is_record && atom[0].is_ascii_alphabetic();
                Ok(if is_named { Token::Tag(atom) } else { Token::Atom(atom) })
            }
        }
    }

    /// Skips blanks and returns where the next token begins.
    pub(crate) fn place(&mut self) -> usize {
        self.blanks();
        self.at
    }

    /// Returns the next token without consuming it.
    pub(crate) fn peek(&self) -> Result<Token<'t>, Fault> {
        self.clone().next()
    }

    /// Returns the original text since `begin`.
    pub(crate) fn since(&self, begin: usize) -> Cow<'t, str> {
        String::from_utf8_lossy(&self.text[begin..self.at])
    }

    /// Skips the next form.
    pub fn skip(&mut self) -> Result<(), Fault> {
        let begin = self.at;
        let (mut wanted, mut closers) = (1_usize, Vec::new());
        while wanted > 0 {
            match self.next()? {
                Token::End => return Err(Fault::unfinished(begin)),
                Token::Open(_, close) => {
                    if closers.len() == DEEPEST {
                        return Err(too_deep(self.at - 1));
                    }
                    closers.push(close);
                    continue;
                }
                Token::Close(found) if closers.pop() != Some(found) => {
                    return Err(unexpected(self.at - 1, found));
                }
                Token::Discard if closers.is_empty() => {
                    wanted += 1;
                    continue;
                }
                Token::Tag(_) | Token::Discard => continue,
                Token::Close(_) | Token::Atom(_) | Token::Text(_) => {}
            }
            wanted -= usize::from(closers.is_empty());
        }
        Ok(())
    }

    /// Returns `fault` as unfinished if it is in the last word of the text, which may be truncated.
    pub(crate) fn cut_short(&self, fault: Fault) -> Fault {
        let rest = self.text.get(fault.at..).unwrap_or_default();
        if rest.iter().any(|byte| ends_atom(*byte)) { fault } else { Fault::unfinished(fault.at) }
    }

    fn blanks(&mut self) {
        while let Some(byte) = self.text.get(self.at) {
            match byte {
                b' ' | b'\t' | b'\n' | b'\r' | b',' | 0x0b | 0x0c => self.at += 1,
                b';' => {
                    let rest = &self.text[self.at..];
                    self.at += memchr::memchr(b'\n', rest).unwrap_or(rest.len());
                }
                _ => return,
            }
        }
    }

    /// Consumes the rest of the atom that began at `begin`.
    fn atom(&mut self, begin: usize) -> Result<&'t [u8], Fault> {
        let rest = self.text.get(self.at..).unwrap_or_default();
        self.at += rest.iter().position(|byte| ends_atom(*byte)).unwrap_or(rest.len());
        if self.at >= self.text.len() && !self.whole {
            return Err(Fault::unfinished(begin));
        }
        self.text
            .get(begin..self.at)
            .ok_or_else(|| Fault::wrong(begin, "an empty character literal"))
    }

    fn string(&mut self) -> Result<Token<'t>, Fault> {
        let begin = self.at;
        loop {
            let rest = self.text.get(self.at..).unwrap_or_default();
            let Some(found) = memchr::memchr2(b'"', b'\\', rest) else {
                return Err(Fault::unfinished(begin - 1));
            };
            self.at += found + 1;
            if rest[found] == b'"' {
                return Ok(Token::Text(&self.text[begin..self.at - 1]));
            }
            self.at += 1;
        }
    }

    /// Consumes a form that begins with `#`.
    fn dispatch(&mut self, begin: usize) -> Result<Token<'t>, Fault> {
        match self.text.get(self.at) {
            Some(b'{') => {
                self.at += 1;
                Ok(Token::Open(Shape::Set, b'}'))
            }
            Some(b'_') => {
                self.at += 1;
                Ok(Token::Discard)
            }
            // A symbolic value: `##Inf`, `##NaN`.
            Some(b'#') => {
                self.at += 1;
                self.atom(begin).map(Token::Atom)
            }
            Some(byte) if !ends_atom(*byte) => self.atom(begin).map(|tag| Token::Tag(&tag[1..])),
            None => Err(Fault::unfinished(begin)),
            Some(_) => Err(Fault::wrong(begin, "a # without a name")),
        }
    }
}

pub(crate) fn unexpected(at: usize, found: u8) -> Fault {
    Fault::wrong(at, format!("an unexpected {}", char::from(found)))
}

pub(crate) fn too_deep(at: usize) -> Fault {
    Fault::wrong(at, format!("forms nested more than {DEEPEST} deep"))
}

/// Whether a byte ends an atom, as a table, because it is looked up for every byte.
const ENDS: [bool; 256] = {
    let ends = b" \t\n\r,\x0b\x0c()[]{}\";";
    let mut table = [false; 256];
    let mut at = 0;
    while at < ends.len() {
        table[ends[at] as usize] = true;
        at += 1;
    }
    table
};

pub(crate) fn ends_atom(byte: u8) -> bool {
    ENDS[usize::from(byte)]
}
