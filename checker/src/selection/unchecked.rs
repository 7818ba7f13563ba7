//! Reports the results of updates that none of the selected properties reads.

use hashbrown::HashSet;

use crate::event::Function;
use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::histories::prose::{count, shorten};
use crate::histories::results::optional_results;
use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger};

const NAME: &str = "results";

/// Is unknown if an update has a result that no checker reads.
pub(super) struct UncheckedResults {
    /// Whether numbers that acquires return are checked as fencing tokens.
    pub(super) checks_tokens: bool,
}

impl UncheckedResults {
    /// Returns the unchecked operations.
    pub(super) fn find<'h>(&self, ledger: &'h Ledger) -> Vec<&'h Entry> {
        let mut unchecked: Vec<_> =
            optional_results(ledger).into_iter().map(|it| ledger.entry(it)).collect();
        if unchecked.is_empty() {
            return unchecked;
        }
        let collections: HashSet<_> = ledger
            .entries()
            .iter()
            .filter(|it| shows_collection(ledger, it))
            .map(|it| it.key)
            .collect();
        unchecked.retain(|entry| {
            // The checkers of leases reject a result that they cannot interpret.
            let has_field = |wanted| ledger.field_names(entry.argument).any(|name| name == wanted);
            let is_checked = match ledger.function(entry) {
                Function::Add => ledger.is_number(entry.reply) && !collections.contains(&entry.key),
                Function::Acquire => {
                    self.checks_tokens && (ledger.is_number(entry.reply) || has_field("lease_ms"))
                }
                Function::Release => has_field("owner") && matches!(entry.reply, Datum::Int(1..)),
                _ => false,
            };
            !is_checked
        });
        unchecked
    }
}

fn shows_collection(ledger: &Ledger, entry: &Entry) -> bool {
    *ledger.function(entry) == Function::Remove
        || matches!(ledger.function(entry), Function::Read | Function::ReadReplica)
            && matches!(entry.replied(), Some(Datum::List(_) | Datum::Bool(_)))
}

impl Checker for UncheckedResults {
    fn name(&self) -> &'static str {
        NAME
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        let unchecked = self.find(ledger);
        let Some(first) = unchecked.first() else {
            return Finding::new(NAME, "all results were checked".to_owned());
        };
        let f = ledger.function(first);
        let advice =
            if *f == Function::Acquire { "-p fencing checks integer tokens, and " } else { "" };
        let summary = format!(
            "{} not checked, beginning with event {}, where `{f}` returned {}; {advice}\
             --ignore-results treats such results as acknowledgements",
            count(unchecked.len(), "result"),
            first.completed + 1,
            shorten(&ledger.value(first.reply)),
        );
        Finding::unknown(NAME, &Reason::AmbiguousResult.because(summary))
    }
}
