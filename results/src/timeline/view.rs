//! The part of a history that a reader asks `schism serve` for: one key, another window, or both.

use checker::OperationRef;

use crate::text::transaction;
use crate::text::wording;

/// A part of a history. The default is what `timeline.html` shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct View {
    /// Only the operations on this key or keyspace; empty for all.
    pub(super) key: String,
    /// Where the only window begins. `None`: windows are sampled.
    pub(super) start: Option<Start>,
}

/// The beginning of a window.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Start {
    /// A line of the history, from one.
    Line(usize),
    /// Milliseconds since the run began.
    Time(f64),
}

impl View {
    /// Parses the query of a URL: `key=register:7`, and `line=120` or `from=5690.1` in milliseconds.
    ///
    /// # Errors
    ///
    /// A message, if a number is none.
    pub fn parse(query: &str) -> Result<View, String> {
        let mut view = View::default();
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            let value = value.trim();
            let refused = || format!("`{name}` must be a number, not `{value}`");
            match name.as_ref() {
                _ if value.is_empty() => {}
                "key" => value.clone_into(&mut view.key),
                "line" => view.start = Some(Start::Line(value.parse().map_err(|_| refused())?)),
                "from" => view.start = Some(Start::Time(value.parse().map_err(|_| refused())?)),
                _ => {}
            }
        }
        Ok(view)
    }

    /// Whether `operation` uses the key, by itself or in a step of a transaction.
    pub(super) fn covers(&self, operation: OperationRef<'_>) -> bool {
        let key = self.key.as_str();
        // Steps on the key are the last to be left out, so one step is enough.
        let steps = || transaction::steps(&operation.to_operation(), &[key], 1).unwrap_or_default();
        key.is_empty()
            || operation.key() == Some(key)
            || wording::workload_of_key(operation.key()) == key
            || steps().iter().any(|step| step.is_relevant)
    }
}

impl Start {
    /// Whether `operation` begins before this.
    pub(super) fn is_after(self, operation: OperationRef<'_>) -> bool {
        match self {
            Start::Line(line) => operation.invoked() + 1 < line,
            Start::Time(milliseconds) => (operation.began() as f64) < milliseconds * 1e6,
        }
    }
}

/// Returns the relative URL of the operations on `key`, from `line` on.
pub(super) fn link(key: &str, line: Option<usize>) -> String {
    let key = (!key.is_empty()).then_some(("key", key.to_owned()));
    let pairs = key.into_iter().chain(line.map(|line| ("line", line.to_string())));
    format!("?{}", form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish())
}
