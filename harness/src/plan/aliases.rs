//! Names that users write differently from how files store them.
//!
//! Help, the schema and errors show the documented name. Plans, histories and results keep the stored
//! one, so that other releases and users' scripts can read them. Input may use either.

/// Pairs of a stored name and its documented name.
pub(crate) struct Aliases(&'static [(&'static str, &'static str)]);

pub(crate) const FAULTS: Aliases = Aliases(&[("storm", "crash-loop"), ("damage", "corruption")]);
/// The fields repeat these in their `serde` attributes.
pub(crate) const FAULT_KEYS: Aliases = Aliases(&[("trouble", "error"), ("decay", "mode")]);
pub(crate) const SUITES: Aliases = Aliases(&[("stand-ins", "fallback-replicas")]);
/// The built-in columns of `sweep` and `matrix`.
pub(crate) const COLUMNS: Aliases =
    Aliases(&[("calm", "none"), ("cut", "partition"), ("power", "power-loss")]);
/// Options for the process of a run, which may be an older build of schism.
pub(crate) const RUN_OPTIONS: Aliases = Aliases(&[("--tier", "--network-mode")]);

impl Aliases {
    /// Returns the name to show for `name`.
    pub(crate) fn documented<'n>(&self, name: &'n str) -> &'n str {
        self.0.iter().find(|(stored, _)| *stored == name).map_or(name, |pair| pair.1)
    }

    /// Returns the name to store for `name`.
    pub(crate) fn stored<'n>(&self, name: &'n str) -> &'n str {
        self.0.iter().find(|(_, documented)| *documented == name).map_or(name, |pair| pair.0)
    }
}
