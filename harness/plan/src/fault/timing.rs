//! When a fault begins and how long it lasts, and the macro that adds these options to every fault.
//!
//! A run has a warm-up, and then a *faults phase*. Each fault of a suite sets one of three keys:
//! - `every`: the fault repeats at random times.
//! - `at`: it occurs once, at this offset into the faults phase.
//! - `after-operations`: it occurs once, after this many client operations, however fast the machine is.

use std::time::Duration;

use rand::rngs::ChaCha8Rng;

use crate::jittered;
use crate::suite::{
    DURATION_MAX, PathSegment, Phases, Suite, ValidationError, ValidationResult, bail_at,
};

/// The shortest duration of a fault. Shorter ones have no effect.
const LASTING_MIN: Duration = Duration::from_millis(1);
/// The shortest mean time from the start of one fault to the start of the next.
const PERIOD_MIN: Duration = Duration::from_millis(10);

/// Declares a fault's options struct, with the given fields plus the node and timing options that all faults share. It
/// derives the serde and schemars traits. We use a macro because `#[serde(flatten)]` loses the positions of errors.
///
/// A *selector* names nodes, as `n1` or `leader` does. If one of your fields is a list of selectors, write `selector:
/// FIELD` after the struct. If it is a list of such lists, write `selectors: FIELD`.
///
/// ```text
/// fault_options! {
///     /// In a suite: `my-fault: { port: 7001, nodes: [n1], every: 2s, lasting: 1s }`.
///     pub struct MyFaultSpec {
///         /// The port to block.
///         port: u16,
///     }
/// }
/// ```
#[macro_export]
macro_rules! fault_options {
    ($(#[$about:meta])* pub struct $name:ident { $($own_fields:tt)* } $($selectors:tt)*) => {
        $crate::fault_options! {
            @open $(#[$about])* #[serde(deny_unknown_fields)] pub struct $name { $($own_fields)* } $($selectors)*
        }
    };
    // With `@open`, the struct accepts unknown keys, which a custom fault parses itself.
    (
        @open $(#[$about:meta])* pub struct $name:ident { $($own_fields:tt)* }
        $(selector: $list:ident)? $(selectors: $lists:ident)?
    ) => {
        #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(rename_all = "kebab-case")]
        $(#[$about])*
        pub struct $name {
            /// Selects the nodes. Empty: any.
            #[serde(default, skip_serializing_if = "Vec::is_empty")]
            #[serde(deserialize_with = "::plan::fault::selector::list")]
            #[schemars(with = "::plan::schema::values::Selectors")]
            pub nodes: Vec<String>,
            /// How many of the selected nodes are affected at once; default: one.
            #[serde(default, skip_serializing_if = "::plan::fault::AtOnce::is_one")]
            #[schemars(extend("default" = "one"))]
            pub at_once: $crate::fault::AtOnce,
            $($own_fields)*
            /// Mean time from the end of one fault to the start of the next.
            #[serde(default, with = "::plan::suite::maybe_duration", skip_serializing_if = "Option::is_none")]
            #[schemars(with = "::plan::schema::values::DurationText")]
            pub every: Option<std::time::Duration>,
            /// Fixed start time, relative to the start of the faults phase.
            #[serde(default, with = "::plan::suite::maybe_duration", skip_serializing_if = "Option::is_none")]
            #[schemars(with = "::plan::schema::values::DurationText")]
            pub at: Option<std::time::Duration>,
            /// Number of client operations after which the fault begins.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub after_operations: Option<u64>,
            /// Mean duration.
            #[serde(with = "jiff::fmt::serde::unsigned_duration::friendly::compact::required")]
            #[schemars(with = "::plan::schema::values::DurationText")]
            pub lasting: std::time::Duration,
        }

        impl $crate::fault::FaultOptions for $name {
            fn selectors_mut(&mut self) -> Vec<(&'static str, &mut Vec<String>)> {
                let all = [("nodes", &mut self.nodes) $(, (stringify!($list), &mut self.$list))?].into_iter();
                all$(.chain(self.$lists.iter_mut().map(|list| (stringify!($lists), list))))?.collect()
            }

            fn set_timing(&mut self, timing: $crate::fault::FaultTiming) {
                (self.every, self.at, self.lasting) = (timing.every, timing.at, timing.lasting);
            }

            fn common(&self) -> $crate::fault::CommonOptions {
                $crate::fault::CommonOptions::new(self.timing(), self.nodes.clone(), self.at_once)
            }

            fn timing(&self) -> $crate::fault::FaultTiming {
                let $name { every, at, after_operations, lasting, .. } = *self;
                $crate::fault::FaultTiming { every, at, after_operations, lasting }
            }
        }
    };
}

/// Access to the options that every fault has.
pub trait FaultOptions: std::fmt::Debug {
    /// Returns when the fault begins, and how long it lasts.
    fn timing(&self) -> FaultTiming;

    /// Sets `every`, `at` and `lasting`, but leaves `after-operations` unchanged.
    fn set_timing(&mut self, timing: FaultTiming);

    /// Returns each list of node selectors (such as `n1` or `leader`) with its YAML key, `nodes` first.
    fn selectors_mut(&mut self) -> Vec<(&'static str, &mut Vec<String>)>;

    /// Returns the options for nodes and timing.
    fn common(&self) -> super::CommonOptions;
}

/// When a fault begins, and how long it lasts. *Invariant*: exactly one of the first three fields is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultTiming {
    /// Mean time from the end of one fault to the start of the next. Each pause is 0.5 to 1.5 times the mean.
    pub every: Option<Duration>,
    /// The start time, relative to the start of the faults phase.
    pub at: Option<Duration>,
    /// Number of operations that clients must have begun before the fault begins.
    pub after_operations: Option<u64>,
    /// Duration of the fault. With `every` it is a mean, otherwise exact.
    pub lasting: Duration,
}

/// A period in which a fault is active.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultPeriod {
    /// The start time, relative to the start of the run. With `after_operations`, the latest possible start.
    pub at: Duration,
    /// The length of the period.
    pub lasting: Duration,
    /// If set, the fault begins as soon as clients have invoked this many operations, but no later than `at`.
    pub after_operations: Option<u64>,
}

impl FaultTiming {
    /// Chooses the random periods in which one fault of the suite is active. All end within the faults phase.
    pub(crate) fn draw_periods(self, phases: &Phases, rng: &mut ChaCha8Rng) -> Vec<FaultPeriod> {
        let (begin, end) = (phases.warm_up, phases.warm_up + phases.faults);
        let FaultTiming { every, at, after_operations, lasting } = self;
        let Some(every) = every else {
            let latest = end.saturating_sub(lasting);
            let at = at.map_or(latest, |at| begin + at);
            return vec![FaultPeriod { at, lasting, after_operations }];
        };
        let mut periods = Vec::new();
        let mut now = begin;
        loop {
            let at = now + jittered(every, rng);
            let lasting = jittered(lasting, rng);
            if at + lasting > end {
                return periods;
            }
            periods.push(FaultPeriod { at, lasting, after_operations: None });
            now = at + lasting;
        }
    }

    /// Divides the interval and the duration of a repeating fault by `factor`. Other faults are unchanged.
    #[must_use]
    pub fn sped_up(self, factor: f64) -> FaultTiming {
        let Some(every) = self.every else { return self };
        let lasting = self.lasting.div_f64(factor).max(LASTING_MIN);
        FaultTiming { every: Some(every.div_f64(factor)), lasting, ..self }
    }

    /// Rejects timing that does not fit the faults phase, because such a fault would never be injected.
    pub(crate) fn validate(self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let path_of = |name: &str| [path, &[name.into()]].concat();
        let keys = [self.every.is_some(), self.at.is_some(), self.after_operations.is_some()];
        if keys.into_iter().filter(|&is_set| is_set).count() != 1 {
            let message = "needs exactly one of `every`, `at` and `after-operations`";
            return Err(ValidationError::at(path, message).help(
                "every: 2s repeats the fault; at: 2s injects it once, 2 s into the faults phase",
            ));
        }
        if self.lasting < LASTING_MIN {
            let message = format!("is too short to have an effect: at least {LASTING_MIN:?}");
            return Err(ValidationError::at(&path_of("lasting"), message));
        }
        if self.every.is_some_and(|every| every + self.lasting < PERIOD_MIN) {
            bail_at!(&path_of("every"), "repeats more often than every {PERIOD_MIN:?}");
        }
        let begin = self.every.or(self.at);
        let times = [("every", self.every), ("at", self.at), ("lasting", Some(self.lasting))];
        if let Some((name, _)) = times.into_iter().find(|(_, time)| *time > Some(DURATION_MAX)) {
            bail_at!(&path_of(name), "is longer than any run ({DURATION_MAX:?})");
        }
        let phase = suite.phases.faults;
        let total = begin.unwrap_or_default() + self.lasting;
        // The intervals and durations of repeating faults are drawn up to 1.5 times their means.
        let (label, needed) = match self.every {
            Some(_) => ("1.5 × (every + lasting)", total.mul_f64(1.5)),
            None => ("its end", total),
        };
        if needed > phase {
            let message =
                format!("{label} is {needed:?}: longer than the faults phase ({phase:?})");
            return Err(ValidationError::at(path, message)
                .help("raise phases.faults, or lower every or lasting"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::Seed;

    const PHASES: Phases = Phases {
        warm_up: Duration::from_secs(2),
        faults: Duration::from_secs(20),
        recovery: Duration::from_secs(1),
        quiesce: Duration::from_secs(1),
    };

    fn windows(timing: FaultTiming) -> Vec<FaultPeriod> {
        timing.draw_periods(&PHASES, &mut Seed(1).stream("pace"))
    }

    #[test]
    fn a_fault_that_says_where_it_stands_stands_there_once() {
        let lasting = Duration::from_secs(3);
        let timing = FaultTiming {
            every: None,
            at: Some(Duration::from_secs(4)),
            after_operations: None,
            lasting,
        };
        let at = Duration::from_secs(6);
        assert_eq!(windows(timing), [FaultPeriod { at, lasting, after_operations: None }]);
        let timing = FaultTiming { at: None, after_operations: Some(500), ..timing };
        let at = Duration::from_secs(19);
        assert_eq!(windows(timing), [FaultPeriod { at, lasting, after_operations: Some(500) }]);
    }

    #[test]
    fn a_fault_that_comes_every_so_often_fills_its_phase() {
        let lasting = Duration::from_secs(1);
        let timing =
            FaultTiming { every: Some(lasting), at: None, after_operations: None, lasting };
        let windows = windows(timing);
        assert!(windows.len() >= 6, "{windows:?}");
        assert!(windows.windows(2).all(|pair| pair[0].at + pair[0].lasting < pair[1].at));
    }
}
