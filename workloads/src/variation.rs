//! The choices by which `schism explore` varies the options of a workload.
//!
//! Recorded seeds depend on the names, the order and the options of these choices.

use std::fmt::Display;

/// Keys in use at a time, and operations on each. Writers meet on a hot key. A cold one is read long after its last
/// write, from a table, and no later write hides its loss.
const KEYS: [(&str, (u64, u64)); 5] = [
    ("one hot key", (1, 60)),
    ("a few", (6, 60)),
    ("short-lived", (4, 6)),
    ("many", (60, 20)),
    ("cold", (500, 10)),
];
/// Keys that are in use before, during and after a fault.
const LONG_LIVED: (&str, (u64, u64)) = ("long-lived", (12, 200));

/// The variations that suit only some targets. By default, none is allowed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "the variations are independent")]
pub struct OptionalVariations {
    /// Keys stay in use from before a fault until after it.
    pub long_lived_keys: bool,
    /// The option `long-values` is drawn. The clients must pad their values.
    pub long_values: bool,
    /// The option `adds` is drawn. The clients must send causal contexts.
    pub causal_contexts: bool,
    /// A workload gets 40 clients, which must be cheap to start.
    pub many_clients: bool,
    /// Each client stays with one node. Every node must accept every request.
    pub pinned_clients: bool,
}

impl OptionalVariations {
    /// Allows all variations.
    pub const ALL: Self = Self {
        long_lived_keys: true,
        long_values: true,
        causal_contexts: true,
        many_clients: true,
        pinned_clients: true,
    };
}

/// Draws the options of one workload for one run. Its public fields tell the exploration how to
/// vary the clients.
#[non_exhaustive]
pub struct Variation<'a> {
    /// Average requests of one operation. The default rate is divided by it.
    pub requests: f64,
    /// Whether a checker searches the orders of concurrent operations, which rules out many clients.
    pub is_searched: bool,
    /// Whether the number, rate and placement of clients must stay as the suite has them.
    pub keeps_clients: bool,
    /// Whether registers get deletes although the suite has none.
    pub adds_deletes: bool,
    /// The optional variations that suit the target.
    pub allowed: OptionalVariations,
    choose: &'a mut dyn FnMut(&str, &[String]) -> usize,
}

impl<'a> Variation<'a> {
    /// Creates a variation. `choose` gets the name of a choice and its labels, and returns an index.
    pub fn new(choose: &'a mut dyn FnMut(&str, &[String]) -> usize) -> Self {
        Variation {
            requests: 1.0,
            is_searched: false,
            keeps_clients: false,
            adds_deletes: false,
            allowed: OptionalVariations::default(),
            choose,
        }
    }

    /// Draws one of `options` for the choice `name`. *Requires* at least one.
    pub fn one_of<T: Display>(&mut self, name: &str, options: impl IntoIterator<Item = T>) -> T {
        self.labelled(name, options.into_iter().map(|it| (it.to_string(), it)))
    }

    pub(crate) fn labelled<L: Display, T>(
        &mut self,
        name: &str,
        options: impl IntoIterator<Item = (L, T)>,
    ) -> T {
        let (labels, mut options): (Vec<_>, Vec<_>) =
            options.into_iter().map(|(label, it)| (label.to_string(), it)).unzip();
        options.swap_remove((self.choose)(name, &labels))
    }

    pub(crate) fn keys(&mut self) -> (u64, u64) {
        self.labelled(
            "keys",
            KEYS.into_iter().chain(self.allowed.long_lived_keys.then_some(LONG_LIVED)),
        )
    }

    pub(crate) fn read_ratio(&mut self) -> f64 {
        self.one_of("share of reads", [0.1, 0.5, 0.9])
    }

    pub(crate) fn deletes(&mut self) -> (f64, u64) {
        (self.one_of("share of deletes", [0.05, 0.4]), self.one_of("lives of a key", [1, 5]))
    }
}
