//! A metric with its current readings.
//!
//! Its full name consists of `name`, the word for its unit, and the suffix of its type (`_total`
//! for a counter, `_bucket` and others for a histogram), joined by underscores; so no name can lack
//! its unit. `INFO` fields are derived from the same readings.

use std::fmt;

use crate::histogram::Spread;

/// A metric with its current readings.
#[derive(Clone, Debug, PartialEq)]
pub struct Metric {
    /// The name, without unit and suffix.
    pub name: &'static str,
    /// The unit of its readings.
    pub unit: Unit,
    /// The help text, for operators who do not know the code.
    pub help: &'static str,
    /// The current readings.
    pub readings: Readings,
    /// The fields that `INFO` shows for it, if any.
    pub fields: Vec<Field>,
}

/// Names and values that distinguish the readings of one metric.
pub type Labels = Vec<(&'static str, String)>;

/// The readings of a metric, which determine its type.
#[derive(Clone, Debug, PartialEq)]
pub enum Readings {
    /// Values that only grow until the node restarts.
    Counter(Vec<(Labels, Number)>),
    /// Values that go up and down.
    Gauge(Vec<(Labels, Number)>),
    /// Distributions of durations.
    Histogram(Vec<(Labels, Spread)>),
    /// Constant labels that describe the node.
    Info(Labels),
}

/// The unit of a metric: a base unit, as Prometheus recommends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A number of things, which the metric's name tells.
    Count,
    /// Bytes.
    Bytes,
    /// Seconds, as a decimal number.
    Seconds,
    /// A ratio of two quantities.
    Ratio,
}

/// A value, exact if it is a count.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Number {
    /// A count.
    Whole(u64),
    /// A measurement.
    Real(f64),
}

/// A line of `INFO`: `name:text`, within a section.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// The section.
    pub section: Section,
    /// The text before the colon.
    pub name: String,
    /// The text after the colon.
    pub text: String,
}

/// The sections of `INFO`, in the order in which they are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    /// The process and its ports.
    Server,
    /// Connected clients.
    Clients,
    /// Resources of the process.
    Memory,
    /// The storage engine.
    Persistence,
    /// Counters of the node's work.
    Stats,
    /// The other nodes, and data held for them.
    Replication,
    /// Requests by keyspace.
    Requeststats,
    /// Errors by their first word.
    Errorstats,
    /// The number of keys.
    Keyspace,
}

impl Section {
    /// All sections, in order.
    pub const ALL: [Section; 9] = [
        Section::Server,
        Section::Clients,
        Section::Memory,
        Section::Persistence,
        Section::Stats,
        Section::Replication,
        Section::Requeststats,
        Section::Errorstats,
        Section::Keyspace,
    ];
}

impl fmt::Display for Section {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Metric {
    /// A count that only grows.
    pub fn counter(name: &'static str, help: &'static str) -> Metric {
        Metric::new(name, help, Readings::Counter(Vec::new()))
    }

    /// A reading that goes up and down.
    pub fn gauge(name: &'static str, help: &'static str) -> Metric {
        Metric::new(name, help, Readings::Gauge(Vec::new()))
    }

    /// A distribution of durations.
    pub fn histogram(name: &'static str, help: &'static str) -> Metric {
        Metric::new(name, help, Readings::Histogram(Vec::new())).unit(Unit::Seconds)
    }

    /// Constant labels that describe the node.
    pub fn info(name: &'static str, help: &'static str, labels: Labels) -> Metric {
        Metric::new(name, help, Readings::Info(labels))
    }

    fn new(name: &'static str, help: &'static str, readings: Readings) -> Metric {
        Metric { name, unit: Unit::Count, help, readings, fields: Vec::new() }
    }

    /// Sets the unit.
    #[must_use]
    pub fn unit(self, unit: Unit) -> Metric {
        Metric { unit, ..self }
    }

    /// Adds a value without labels.
    #[must_use]
    pub fn reads(self, number: impl Into<Number>) -> Metric {
        self.reads_for(Vec::new(), number)
    }

    /// Adds a value with `labels`. *Requires* a counter or a gauge.
    #[must_use]
    pub fn reads_for(mut self, labels: Labels, number: impl Into<Number>) -> Metric {
        match &mut self.readings {
            Readings::Counter(all) | Readings::Gauge(all) => all.push((labels, number.into())),
            other => unreachable!("{} is neither a counter nor a gauge: {other:?}", self.name),
        }
        self
    }

    /// Adds a distribution with `labels`. *Requires* a histogram.
    #[must_use]
    pub fn spreads_for(mut self, labels: Labels, spread: Spread) -> Metric {
        match &mut self.readings {
            Readings::Histogram(all) => all.push((labels, spread)),
            other => unreachable!("{} is no histogram: {other:?}", self.name),
        }
        self
    }

    /// Shows the sum of the values so far as a field of `INFO`.
    #[must_use]
    pub fn shown(self, section: Section, name: &str) -> Metric {
        self.shown_as(section, name, |sum| sum.to_string())
    }

    /// Shows the sum of the values so far as a field of `INFO`, formatted by `text`.
    #[must_use]
    pub fn shown_as(
        mut self,
        section: Section,
        name: impl Into<String>,
        text: impl FnOnce(Number) -> String,
    ) -> Metric {
        let text = text(self.sum(|_| true));
        self.fields.push(Field { section, name: name.into(), text });
        self
    }

    /// The sum of the values whose labels satisfy `is_wanted`; zero if the metric has no values.
    pub fn sum(&self, is_wanted: impl Fn(&Labels) -> bool) -> Number {
        let (Readings::Counter(all) | Readings::Gauge(all)) = &self.readings else {
            return Number::Whole(0);
        };
        let wanted = all.iter().filter(|(labels, _)| is_wanted(labels));
        wanted.fold(Number::Whole(0), |sum, (_, number)| sum.plus(*number))
    }
}

impl Unit {
    /// The word for the unit in the metric's name.
    pub fn word(self) -> Option<&'static str> {
        match self {
            Unit::Count => None,
            Unit::Bytes => Some("bytes"),
            Unit::Seconds => Some("seconds"),
            Unit::Ratio => Some("ratio"),
        }
    }
}

impl Number {
    fn plus(self, other: Number) -> Number {
        match (self, other) {
            (Number::Whole(one), Number::Whole(other)) => Number::Whole(one.wrapping_add(other)),
            _ => Number::Real(self.real() + other.real()),
        }
    }

    /// The value as a floating-point number.
    pub fn real(self) -> f64 {
        match self {
            Number::Whole(count) => count as f64,
            Number::Real(measure) => measure,
        }
    }
}

impl fmt::Display for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Number::Whole(count) => count.fmt(f),
            Number::Real(measure) => write!(f, "{measure:.2}"),
        }
    }
}

impl From<u64> for Number {
    fn from(count: u64) -> Number {
        Number::Whole(count)
    }
}

impl From<usize> for Number {
    fn from(count: usize) -> Number {
        Number::Whole(count as u64)
    }
}

impl From<f64> for Number {
    fn from(measure: f64) -> Number {
        Number::Real(measure)
    }
}

impl From<std::time::Duration> for Number {
    fn from(lasting: std::time::Duration) -> Number {
        Number::Real(lasting.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_of_info_is_the_sum_of_what_is_read() {
        let level = |level: u8| vec![("level", level.to_string())];
        let tables = Metric::gauge("tables", "Tables.")
            .reads_for(level(0), 3usize)
            .reads_for(level(1), 4usize)
            .shown(Section::Persistence, "tables");
        let texts: Vec<&str> = tables.fields.iter().map(|field| field.text.as_str()).collect();
        assert_eq!(texts, ["7"]);
        assert_eq!(tables.sum(|labels| labels[0].1 == "1"), Number::Whole(4));
    }

    #[test]
    fn whole_numbers_stay_exact_and_others_have_two_digits() {
        let exact = u64::MAX - 1;
        assert_eq!(Number::from(exact).to_string(), "18446744073709551614");
        assert_eq!(Number::from(1.0 / 3.0).to_string(), "0.33");
        assert_eq!(Number::from(1u64).plus(Number::from(0.5)), Number::Real(1.5));
    }
}
