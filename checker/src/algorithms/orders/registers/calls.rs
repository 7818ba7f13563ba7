//! The operations on a register, each with the value that it found and the one that it left.

use crate::event::Function;
use crate::ledger::{Datum, Ledger};

/// The meaning of a function for a register.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    Read,
    Write,
    Delete,
    Cas,
    /// A direct read of a replica, which promises to clients do not cover.
    Aside,
    Foreign,
}

impl Role {
    pub(super) fn of(f: &Function) -> Role {
        match f {
            Function::Read => Role::Read,
            Function::Write => Role::Write,
            Function::Delete => Role::Delete,
            Function::Cas => Role::Cas,
            Function::ReadReplica => Role::Aside,
            _ => Role::Foreign,
        }
    }
}

/// An operation on a register that happened or may have happened.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) entry: u32,
    /// The value that the operation found.
    pub(super) read: Option<Datum>,
    /// The value that the operation left.
    pub(super) written: Option<Datum>,
    pub(super) is_certain: bool,
}

impl Call {
    /// Converts an entry to a call. `None` if the entry has no consequences; an error if it is no
    /// operation of a register.
    pub(super) fn of(ledger: &Ledger, roles: &[Role], number: u32) -> Result<Option<Call>, String> {
        let entry = ledger.entry(number);
        let role = roles[usize::from(entry.f)];
        if ledger.was_declined(entry) || role == Role::Aside {
            return Ok(None);
        }
        let (read, written) = match role {
            Role::Read if !entry.is_ok() => return Ok(None),
            Role::Read => (Some(entry.reply), None),
            Role::Write => (None, Some(entry.argument)),
            Role::Delete => (None, Some(Datum::Nil)),
            Role::Cas => match ledger.words().members(entry.argument) {
                Some([from, to]) => (Some(*from), Some(*to)),
                _ => {
                    return Err(format!(
                        "line {}: the argument of a cas must be a pair",
                        entry.invoked + 1
                    ));
                }
            },
            Role::Foreign | Role::Aside => {
                let (line, f) = (entry.invoked + 1, ledger.function(entry));
                return Err(format!("line {line}: {f} is not a register operation"));
            }
        };
        Ok(Some(Call { entry: number, read, written, is_certain: entry.is_ok() }))
    }
}
