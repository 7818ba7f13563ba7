//! Converts suites and faults from and to JSON values by way of YAML text.
//!
//! Serde compiles a type's parser once for each format, and these types are large. They need the one for YAML anyway.

use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::fault::FaultSpec;

fn convert<T: DeserializeOwned>(value: &impl Serialize) -> Result<T, String> {
    let result = serde_yaml::to_string(value).and_then(|text| serde_yaml::from_str(&text));
    // The position is one in a text that the user has never seen.
    result.map_err(|error| {
        let message = error.to_string();
        message.rsplit_once(" at line ").map_or(&*message, |(head, _)| head).to_owned()
    })
}

pub(crate) fn serialize<S: Serializer>(
    value: &impl Serialize,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    convert::<Value>(value).map_err(S::Error::custom)?.serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    convert(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// Parses an entry of `faults`, such as `{"kill": {…}}`.
pub(crate) fn parse_fault(entry: &Value) -> Result<FaultSpec, String> {
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Entry(#[serde(with = "serde_yaml::with::singleton_map_recursive")] FaultSpec);
    convert(entry).map(|Entry(spec)| spec)
}
