//! The suite key `bug`, which switches on a deliberate defect in the servers to test that the checkers detect it.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::registry;

/// A deliberate defect that a target has registered. It serializes as its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct PlantedBug {
    /// Its name in suites and on the command line.
    #[serde(skip)]
    pub name: &'static str,
    /// A description of the defect and its effect.
    #[serde(skip)]
    pub about: &'static str,
}

impl FromStr for PlantedBug {
    type Err = String;

    fn from_str(name: &str) -> Result<PlantedBug, String> {
        let bug = registry::bugs().into_iter().find(|bug| bug.name == name);
        bug.ok_or_else(|| format!("there is no bug `{name}`; `schism bugs` lists them"))
    }
}

impl TryFrom<String> for PlantedBug {
    type Error = String;

    fn try_from(name: String) -> Result<PlantedBug, String> {
        name.parse()
    }
}

impl From<PlantedBug> for String {
    fn from(bug: PlantedBug) -> String {
        bug.name.to_owned()
    }
}

impl fmt::Display for PlantedBug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl JsonSchema for PlantedBug {
    fn schema_name() -> Cow<'static, str> {
        "Bug".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let schema =
            |bug: &PlantedBug| json_schema!({ "const": bug.name, "description": bug.about });
        json_schema!({ "anyOf": registry::bugs().iter().map(schema).collect::<Vec<_>>() })
    }
}
