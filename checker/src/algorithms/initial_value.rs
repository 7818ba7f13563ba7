//! The rule for keys whose initial value is unknown, which registers, strings and transactions share.
//!
//! A key began empty, or with a value that a read returned. That read began before any overwrite of the key
//! was acknowledged; or the property ignores real time, and no write of the value had begun when the read
//! ended. A violation counts only if it exists for each such value.
//!
//! With real time, the rule misses no initial value. Without, it assumes that a late read of a written value
//! saw that write. Otherwise most violations of causality could be blamed on the initial value. A
//! counterexample that depends on such an assumption [states it](state_assumption).

use hashbrown::HashMap;

use crate::finding::{Anomaly, Verdict};
use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger};

/// Ends the explanation of a counterexample that is no violation from some initial values.
const ASSUMPTION: &str = "This assumes that no key began with a value that is also written; pass \
                          --initial to state what the keys began with.";

/// The most combinations of initial values that are tried on a counterexample. One with more is taken to
/// depend on the assumption.
const COMBINATIONS_MAX: usize = 256;

/// Whether `history` states its initial values, or has phases: runs of schism begin with an empty store.
pub(crate) fn is_known(history: &History) -> bool {
    !history.phases().is_empty() || !history.ledger().initial(None).is_nil()
}

/// Adds [`ASSUMPTION`] to `anomaly` if some initial values explain its counterexample.
///
/// `choices` has the keys whose initial values the history does not reveal, each with the ways in which it may
/// have begun. `check` checks the counterexample alone: from an empty start, or with one choice for each key.
pub(crate) fn state_assumption<K: Copy + Ord, C: Copy + Ord>(
    anomaly: &mut Anomaly,
    mut choices: Vec<(K, C)>,
    check: impl Fn(&[(K, C)]) -> Verdict,
) {
    choices.sort_unstable();
    choices.dedup();
    let by_key = || choices.chunk_by(|a, b| a.0 == b.0);
    let count = by_key().map(<[_]>::len).fold(1, usize::saturating_mul);
    let explains = |mut number: usize| {
        let choose = |values: &[(K, C)]| {
            let chosen = values[number % values.len()];
            number /= values.len();
            chosen
        };
        check(&by_key().map(choose).collect::<Vec<_>>()) == Verdict::Valid
    };
    if !choices.is_empty()
        && check(&[]) == Verdict::Invalid
        && (count > COMBINATIONS_MAX || (0..count).any(explains))
    {
        anomaly.because = format!("{} {ASSUMPTION}", anomaly.because);
    }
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
