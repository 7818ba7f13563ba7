//! Converts Rust types from and to JSON values by way of YAML text. This detour keeps the binary small: serde generates
//! much code for each pair of type and format, and large types such as suites already have that code for YAML.

use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::references;
use crate::suite::parser_error;

/// Deserializes `T` from `value`. If `T` has enums written as maps, like `{kill: …}`, use [`parse_entry`] instead.
pub fn convert<T: DeserializeOwned>(value: &Value) -> Result<T, String> {
    // JSON text in printable ASCII is also valid YAML, and is much faster to generate.
    let json = value.to_string();
    let text = if json.is_ascii() && !json.contains('\x7f') {
        Ok(json)
    } else {
        serde_yaml::to_string(value)
    };
    // Saved files hold a placeholder (a *reference*) instead of each secret. `resolve` puts the real values back.
    let result =
        text.and_then(|text| serde_yaml::from_str(&references::resolve(&text, yaml::BYTES_MAX)));
    // Drop the error's position, which refers to generated text that the user has never seen.
    let message_only = |(message, _position)| message;
    result.map_err(|error| message_only(parser_error::message_and_position(&error)))
}

/// For `#[serde(with)]`: serializes `value` in the shape of its YAML form, with each secret replaced by a placeholder.
pub fn serialize<S: Serializer>(value: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    references::to_yaml(value)
        .and_then(|text| serde_yaml::from_str::<Value>(&text))
        .map_err(S::Error::custom)?
        .serialize(serializer)
}

/// For `#[serde(with)]`: reads a value with [`convert`].
pub fn deserialize<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    convert(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// Parses a part of a suite, such as the fault `{"kill": {…}}`.
pub fn parse_entry<T: DeserializeOwned>(entry: &Value) -> Result<T, String> {
    #[derive(Deserialize)]
    #[serde(transparent, bound = "T: DeserializeOwned")]
    struct Entry<T>(#[serde(with = "serde_yaml::with::singleton_map_recursive")] T);
    convert(entry).map(|Entry(parsed)| parsed)
}
