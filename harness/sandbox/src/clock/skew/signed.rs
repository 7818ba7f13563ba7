//! Durations with a sign in their usual notation: `+500ms`, `-2s`.

use jiff::SignedDuration;
use jiff::fmt::friendly::{Direction, SpanPrinter};
use serde::{Deserialize, Deserializer, Serializer};

/// Formats a duration, always with its sign, because `500ms` alone does not say whether the clock
/// is ahead or behind.
pub(super) fn text(duration: &SignedDuration) -> String {
    SpanPrinter::new().direction(Direction::ForceSign).duration_to_string(duration)
}

pub(super) fn serialize<S: Serializer>(
    duration: &SignedDuration,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&text(duration))
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SignedDuration, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}
