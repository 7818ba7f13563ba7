//! How clients use a key, whatever its values are: as a register, as siblings or as a set.

use super::key::{Act, Key, Role};
use crate::gaps::reason::{Reason, Undecided};
use crate::ledger::Datum;
use crate::model::{Foreign, Taken};

/// How clients use a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Usage {
    /// The key is overwritten and holds one value.
    Register,
    /// The key is overwritten and holds every value that no other has replaced: a multi-value
    /// register.
    Siblings,
    /// Elements are added to the key.
    Set,
}

impl Usage {
    /// Classifies `key`. It is a set if elements are added, or if it is never overwritten and a
    /// read returns a list. It is a register with siblings if it is overwritten and a read returns
    /// several values. Otherwise it is a register.
    pub(crate) fn of(key: &Key<'_>) -> Usage {
        let (mut adds, mut overwrites, mut lists, mut told) = (false, false, false, false);
        for act in key.acts() {
            let is_list = matches!(act.entry.replied(), Some(Datum::List(_)));
            adds |= act.role == Role::Add;
            overwrites |= act.is_overwrite();
            lists |= is_list;
            told |= is_list && act.is_coordinated();
        }
        if adds || !overwrites && lists {
            Usage::Set
        } else if told {
            Usage::Siblings
        } else {
            Usage::Register
        }
    }

    /// Returns why the operations of a key used this way cannot be explained, or `None` if they
    /// can. Reasons are an operation whose effect is not known, and a key that is used in more than
    /// one way.
    pub(crate) fn unknown(self, key: &Key<'_>) -> Option<Undecided> {
        if let Taken::Foreign(foreign) = key.taken()
            && !matches!(foreign, Foreign::Inserts | Foreign::Lists)
        {
            return Some(foreign.undecided());
        }
        let strange = key.acts().filter(Act::may_have_happened).find(|act| !self.knows(act))?;
        let f = key.ledger().function(strange.entry);
        let line = strange.entry.invoked + 1;
        Some(Reason::UnsupportedOperation.because(match (strange.role, self) {
            (Role::Other, _) => format!("unknown operation {f}"),
            (_, Usage::Siblings) => {
                format!("line {line}: multi-value registers do not support this {f} operation")
            }
            _ => format!("line {line}: the model does not support this {f} operation"),
        }))
    }

    fn knows(self, act: &Act<'_>) -> bool {
        let is_list = |datum: Datum| matches!(datum, Datum::List(_));
        match (act.role, self) {
            (Role::ReplicaRead, _) => true,
            (Role::Read, Usage::Register) => !act.entry.replied().is_some_and(is_list),
            (Role::Read, _) => !act.is_ok() || act.members().is_some(),
            (Role::Add, Usage::Set) => !act.entry.argument.is_nil(),
            (Role::Write | Role::Delete, Usage::Register | Usage::Siblings) => {
                !is_list(act.entry.argument)
            }
            (Role::Add | Role::Write | Role::Delete | Role::Other, _) => false,
        }
    }
}
