//! Options of `KV.*` commands: pairs of name and value in any order, each at most once.

use bytes::Bytes;

use super::Refused;
use super::refused::shown;
use crate::config::Level;

/// The options after the key and value of a `KV.*` command.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Options {
    pub(super) context: Option<Bytes>,
    pub(super) r: Option<Level>,
    pub(super) w: Option<Level>,
}

/// The options that a command accepts; all commands accept `R`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Allowed {
    /// `R` only.
    Read,
    /// `CONTEXT`, `R` and `W`.
    Write,
}

impl Options {
    pub(super) fn parse(arguments: &[Bytes], allowed: Allowed) -> Result<Options, Refused> {
        let mut options = Options::default();
        let (pairs, []) = arguments.as_chunks() else { return Err(Refused::Syntax) };
        for [name, value] in pairs {
            options.add(name, value, allowed)?;
        }
        Ok(options)
    }

    fn add(&mut self, name: &Bytes, value: &Bytes, allowed: Allowed) -> Result<(), Refused> {
        let name = name.to_ascii_uppercase();
        let repeated = match (name.as_slice(), allowed) {
            (b"R", _) => self.r.replace(level("R", value)?).is_some(),
            (b"W", Allowed::Write) => self.w.replace(level("W", value)?).is_some(),
            (b"CONTEXT", Allowed::Write) => self.context.replace(value.clone()).is_some(),
            _ => return Err(Refused::Syntax),
        };
        if repeated { Err(Refused::Syntax) } else { Ok(()) }
    }
}

fn level(option: &'static str, value: &Bytes) -> Result<Level, Refused> {
    let level = String::from_utf8_lossy(value).parse();
    level.map_err(|_| Refused::Level { option, value: shown(value, 32) })
}
