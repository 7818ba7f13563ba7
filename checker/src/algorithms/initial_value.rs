//! The rule for keys whose initial value is unknown, which registers, strings and transactions share.
//!
//! A key began empty, or with a value that a read returned. That read began before any overwrite of the key
//! was acknowledged; or the property ignores real time, and no write of the value had begun when the read
//! ended. A violation counts only if it exists for each such value.
//!
//! With real time, the rule misses no initial value. Without, it assumes that a late read of a written value
//! saw that write. Otherwise most violations of causality could be blamed on the initial value.

use hashbrown::HashMap;

use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger};

/// Whether `history` states its initial values, or has phases: runs of schism begin with an empty store.
pub(crate) fn is_known(history: &History) -> bool {
    !history.phases().is_empty() || !history.ledger().initial(None).is_nil()
}

/// The writes that may have replaced the value of one key.
pub(crate) struct Overwrites {
    has_real_time: bool,
    first_ack: u32,
    /// The lines that invoke the first two writers of each value, one of which may be the reader.
    invoked: HashMap<Datum, [u32; 2]>,
}

impl Overwrites {
    /// Indexes `writes`, which must be sorted by invocation.
    pub(crate) fn of<'l>(
        ledger: &Ledger,
        writes: impl Iterator<Item = (Datum, &'l Entry)>,
    ) -> Self {
        let (mut first_ack, mut invoked) = (Entry::NEVER, HashMap::new());
        for (value, writer) in writes {
            first_ack = first_ack.min(writer.returned().unwrap_or(Entry::NEVER));
            let [first, second] = invoked.entry(value).or_insert([writer.invoked, Entry::NEVER]);
            if writer.invoked != *first {
                *second = writer.invoked.min(*second);
            }
        }
        Overwrites { has_real_time: ledger.has_real_time(), first_ack, invoked }
    }

    /// Whether `reader`, which returned `value`, may have seen the initial value.
    pub(crate) fn allow_initial(&self, value: Datum, reader: &Entry, in_real_time: bool) -> bool {
        self.is_early(reader) || !in_real_time && !self.explain(value, reader)
    }

    /// Whether `reader` may have begun before any write was acknowledged.
    pub(crate) fn is_early(&self, reader: &Entry) -> bool {
        !self.has_real_time || reader.invoked < self.first_ack
    }

    /// Whether any of the writes has `value`.
    pub(crate) fn contain(&self, value: Datum) -> bool {
        self.invoked.contains_key(&value)
    }

    /// Whether another operation may have begun to write `value` before `reader` ended.
    pub(crate) fn explain(&self, value: Datum, reader: &Entry) -> bool {
        let end = if self.has_real_time { reader.completed } else { Entry::NEVER };
        self.invoked.get(&value).into_iter().flatten().any(|it| *it != reader.invoked && *it < end)
    }
}
