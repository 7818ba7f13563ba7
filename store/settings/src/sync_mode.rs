//! The sync mode: when the engine calls fsync.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// When a write counts as durable: `always`, an interval such as `100ms`, or `never` in YAML.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sync {
    /// After `fdatasync`; concurrent writers share one (group commit).
    #[default]
    Always,
    /// After the write to the page cache, which survives the death of the process. An `fdatasync`
    /// begins at this interval, in milliseconds: a power loss may lose that much, and what was
    /// written during a running one.
    Every(u64),
    /// After the write to the page cache, which the operating system writes out at some time. A
    /// power loss may lose everything since the last memtable flush or clean shutdown.
    Never,
}

impl std::fmt::Display for Sync {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Sync::Always => f.write_str("always"),
            Sync::Every(millis) => write!(f, "{millis}ms"),
            Sync::Never => f.write_str("never"),
        }
    }
}

impl Serialize for Sync {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Parses `100ms`, `1s` or `1m` into milliseconds.
fn millis(text: &str) -> Option<u64> {
    let unit = text.find(|c: char| !c.is_ascii_digit())?;
    let count: u64 = text[..unit].parse().ok()?;
    match text[unit..].trim() {
        "ms" => Some(count),
        "s" => count.checked_mul(1_000),
        "m" => count.checked_mul(60_000),
        _ => None,
    }
}

impl std::str::FromStr for Sync {
    type Err = String;
    fn from_str(text: &str) -> Result<Sync, String> {
        match text {
            "always" => return Ok(Sync::Always),
            "never" => return Ok(Sync::Never),
            _ => {}
        }
        millis(text).filter(|&millis| millis > 0).map(Sync::Every).ok_or_else(|| {
            format!("sync is `always`, `never` or an interval such as `100ms`, `1s` or `1m`, not `{text}`")
        })
    }
}

impl<'de> Deserialize<'de> for Sync {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl JsonSchema for Sync {
    fn schema_name() -> Cow<'static, str> {
        "Sync".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let interval = json_schema!({ "type": "string", "pattern": "^0*[1-9][0-9]* *(ms|s|m)$" });
        json_schema!({ "anyOf": [{ "enum": ["always", "never"] }, interval] })
    }
}

#[cfg(test)]
mod tests {
    use super::Sync;

    #[test]
    fn an_interval_is_read_in_any_unit_and_written_in_milliseconds() {
        let read = |text: &str| text.parse::<Sync>();
        assert_eq!(read("always"), Ok(Sync::Always));
        assert_eq!(read("never"), Ok(Sync::Never));
        assert_eq!(read("100ms"), Ok(Sync::Every(100)));
        assert_eq!(read("2s"), Ok(Sync::Every(2_000)));
        assert_eq!(read("1m"), Ok(Sync::Every(60_000)));
        for wrong in ["", "0ms", "5", "5h", "ms", "-1s", "99999999999999999999s"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        assert_eq!(serde_yaml::to_string(&Sync::Every(2_000)).unwrap().trim(), "2000ms");
    }
}
