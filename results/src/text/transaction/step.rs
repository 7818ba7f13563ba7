//! The steps of a transaction, parsed from `[function, key, value]` with an optional version as fourth member.
//!
//! ```text
//! r(3)=[1 2]      r(3)=[… 98 99]      r(3)      append(4, 7)      w(x, 1)@17
//! ```

use std::fmt::{Display, Formatter};

use checker::{Function, Operation, Value};

use super::{LONGEST_SCALAR, bare, keyword, name};
use crate::text::columns;
use crate::text::plain::shorten;

/// Largest number of characters for the elements of a list. The last element is shown in any case.
const LONGEST_LIST: usize = 20;

/// One read, write or append.
pub(super) struct Step<'a> {
    /// `r`, `select`, `w` or `append`.
    function: &'a str,
    key: &'a Value,
    /// The value written or read; `None` for a read without a reply.
    value: Option<&'a Value>,
    version: Option<&'a Value>,
}

/// Returns the steps of `operation`, from its reply if that has them. Returns `None` if it is no transaction.
pub(super) fn all(operation: &Operation) -> Option<Vec<Step<'_>>> {
    // Jepsen's long-fork test calls its transactions `read` and `write`.
    if !matches!(operation.f, Function::Txn | Function::Read | Function::Write) {
        return None;
    }
    let replied = operation.reply().and_then(|reply| parse_all(reply, true));
    replied.or_else(|| parse_all(&operation.argument, false))
}

fn parse_all(value: &Value, is_reply: bool) -> Option<Vec<Step<'_>>> {
    match value {
        Value::List(steps) if !steps.is_empty() => {
            steps.iter().map(|step| Step::parse(step, is_reply)).collect()
        }
        _ => None,
    }
}

impl<'a> Step<'a> {
    fn parse(step: &'a Value, is_reply: bool) -> Option<Step<'a>> {
        let Value::List(members) = step else { return None };
        let (function, key, value, version) = match &members[..] {
            [function, key, value] | [function, key, value, Value::Nil] => {
                (function, key, value, None)
            }
            [function, key, value, version] => (function, key, value, Some(version)),
            _ => return None,
        };
        let function = match keyword(function)? {
            "r" | "read" => "r",
            "w" | "write" => "w",
            "select" => "select",
            "append" => "append",
            _ => return None,
        };
        let value = (is_reply || !matches!(function, "r" | "select")).then_some(value);
        Some(Step { function, key, value, version })
    }

    /// Whether the step changes nothing.
    pub(super) fn is_read(&self) -> bool {
        matches!(self.function, "r" | "select")
    }

    /// Whether the step uses `key` as a finding names it: bare, in quotes, or after a colon or a keyspace.
    /// A predicate read may use any key.
    pub(super) fn is_on(&self, key: &str) -> bool {
        let prefix = key.trim_matches('"').strip_suffix(&bare(self.key));
        self.function == "select"
            || prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with(':'))
    }
}

impl Display for Step<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let (function, key) = (self.function, name(self.key));
        match self.value.map(value) {
            None => write!(f, "{function}({key})"),
            Some(value) if self.is_read() => write!(f, "{function}({key})={value}"),
            Some(value) => write!(f, "{function}({key}, {value})"),
        }?;
        self.version.map_or(Ok(()), |version| write!(f, "@{}", name(version)))
    }
}

/// Formats a value. Within a transaction a `Value::Set` is a list in the order of its appends.
fn value(value: &Value) -> String {
    match value {
        Value::Set(elements) => list(elements),
        Value::List(elements) => list(elements),
        scalar => shorten(&scalar.to_string(), LONGEST_SCALAR),
    }
}

/// Formats a list. A long one loses its front, because its end shows which append a read saw last.
fn list(elements: &[impl Display]) -> String {
    let (mut shown, mut width) = (Vec::new(), 0);
    for element in elements.iter().rev() {
        let text = shorten(&element.to_string(), LONGEST_SCALAR);
        width += columns::width(&text) + 1;
        if width > LONGEST_LIST + 1 && !shown.is_empty() {
            shown.push("…".to_owned());
            break;
        }
        shown.push(text);
    }
    shown.reverse();
    format!("[{}]", shown.join(" "))
}
