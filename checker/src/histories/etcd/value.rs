//! The values in an etcd report: those of keys, and those of fields that schism does not know.

use serde::Deserialize;
use serde_json::{Map, Value};

/// For values of this length or more, etcd's tests store only a hash.
const HASHED: usize = 20;

/// The value of a key, or its hash if it is long.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(from = "Recorded")]
pub(crate) enum Stored {
    Text(String),
    Hash(u32),
}

/// Versions of etcd's tests differ in where they replace a long value with its hash.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Recorded {
    value: String,
    hash: u32,
}

impl From<Recorded> for Stored {
    fn from(Recorded { value, hash }: Recorded) -> Stored {
        match hash {
            0 if value.len() < HASHED => Stored::Text(value),
            0 => Stored::Hash(fnv_1a(value.as_bytes())),
            _ => Stored::Hash(hash),
        }
    }
}

impl Default for Stored {
    fn default() -> Stored {
        Stored::Text(String::new())
    }
}

impl std::fmt::Display for Stored {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Stored::Text(text) => write!(f, "{text:?}"),
            Stored::Hash(hash) => write!(f, "hash {hash}"),
        }
    }
}

/// The 32-bit hash FNV-1a. Source: Fowler, Noll and Vo.
fn fnv_1a(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193))
}

/// The name of an unknown field that is set. Go also writes the unset ones, as zero values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Deserialize)]
#[serde(from = "Map<String, Value>")]
pub(crate) struct UnknownField(Option<String>);

impl UnknownField {
    pub(super) fn name(&self) -> Option<&str> {
        self.0.as_deref()
    }
}

impl From<Map<String, Value>> for UnknownField {
    fn from(fields: Map<String, Value>) -> UnknownField {
        UnknownField(fields.into_iter().find_map(|(name, value)| is_set(&value).then_some(name)))
    }
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(flag) => *flag,
        Value::Number(number) => number.as_i64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_set),
    }
}
