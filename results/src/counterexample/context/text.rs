//! The table and the sentences of a context, alike in every report.

use std::collections::BTreeSet;

use checker::{Function, Operation};

use super::KeyContext;
use crate::text::table::Table;
use crate::text::{printable, quantity, wording};

const ERROR_CHARS_MAX: usize = 100;
const NOT_RETURNED: &str = ", and no later read returned it before the next overwrite";

impl KeyContext {
    pub(crate) fn heading(&self) -> String {
        format!("What happened to {}", printable::name(&self.key))
    }

    /// Returns `None` if it would only repeat the counterexample.
    pub(crate) fn table(&self) -> Option<Table> {
        let row = |(role, operation): (&str, &Operation)| {
            vec![
                role.to_owned(),
                operation.process.to_string(),
                printable::name(operation.node.as_deref().unwrap_or_default()),
                wording::operation(operation),
                quantity::milliseconds(operation.began),
                operation.ended.map_or_else(|| "–".to_owned(), quantity::milliseconds),
            ]
        };
        let rows = self.operations().into_iter().map(row).collect();
        let table =
            Table::new(&["", "process", "node", "operation"], &["began, ms", "ended, ms"], rows);
        (!self.additions().is_empty()).then_some(table)
    }

    /// Returns a sentence for the first lines of a report, if the extent is known.
    pub(crate) fn headline(&self) -> Option<String> {
        let extent = self.extent.as_ref()?;
        let key = printable::name(&self.key);
        let (update, everywhere) = if self.update.f == Function::Delete {
            ("delete", format!("A deleted value of {key} is back on every node."))
        } else {
            ("update", format!("An acknowledged update of {key} is gone everywhere."))
        };
        if extent.is_everywhere() {
            return Some(everywhere);
        }
        let subject = format!("An acknowledged {update} of {key}");
        let missing = list(&extent.missed_by);
        let others = list(&(&extent.returned_by - &extent.missed_by));
        extent
            .is_partial()
            .then(|| format!("{subject} was missing on {missing}, but not on {others}."))
    }

    /// Describes the indeterminate updates and the extent.
    pub(crate) fn explanation(&self) -> String {
        let mut sentences: Vec<_> = self.indeterminate.iter().map(describe_indeterminate).collect();
        if self.indeterminate_omitted > 0 {
            sentences.push(format!(
                "Earlier indeterminate updates are omitted: {}.",
                self.indeterminate_omitted
            ));
        }
        sentences.extend(self.describe_extent());
        sentences.join(" ")
    }

    fn describe_extent(&self) -> Option<String> {
        let extent = self.extent.as_ref()?;
        let reads = if extent.is_final { "Final reads" } else { "Reads" };
        let missed = format!(
            "{reads} on {} missed {}",
            list(&extent.missed_by),
            wording::request(&self.update)
        );
        let having = list(&extent.returned_by);
        let everywhere = match self.update.f {
            Function::Delete => "the deleted value is back on every node",
            _ => "it is gone everywhere",
        };
        let rest = match (extent.is_final, extent.returned_by.is_empty()) {
            (true, false) => format!(", but {having} had it"),
            (false, false) => format!(", but later reads on {having} were up to date"),
            (true, true) if extent.is_everywhere() => format!(": {everywhere}"),
            (true, true) => format!(", and the copy on {} is unknown", list(&extent.unread)),
            (false, true) if extent.is_everywhere() => format!(
                "{NOT_RETURNED}: {everywhere}. A later write can hide that from lost-writes, \
                 which checks only the final values"
            ),
            (false, true) if extent.unread.is_empty() => NOT_RETURNED.to_owned(),
            (false, true) => format!(
                "{NOT_RETURNED}. No read shows whether {} still had it then",
                list(&extent.unread)
            ),
        };
        Some(format!("{missed}{rest}."))
    }
}

fn describe_indeterminate(update: &Operation) -> String {
    let request = wording::request(update);
    let Some(ended) = update.ended else { return format!("The client of {request} got no reply.") };
    let time = quantity::microseconds(ended.saturating_sub(update.began) / 1000);
    if update.is_abandoned() {
        return format!(
            "The client abandoned {request}: it closed its connection after {time}, before the reply."
        );
    }
    let error = printable::one_line(update.error.as_deref().unwrap_or("no reply"), ERROR_CHARS_MAX);
    format!("After {time}, {request} ended with an unknown outcome ({error}).")
}

fn list(nodes: &BTreeSet<String>) -> String {
    wording::enumerate(&nodes.iter().map(|it| printable::name(it)).collect::<Vec<_>>())
}
