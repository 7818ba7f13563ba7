//! The key `compose` of a target.

use std::borrow::Cow;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};

use crate::{Project, config, import};

/// A Compose file, and what its services do in a test.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "ComposeOptions")]
#[non_exhaustive]
pub struct Options {
    /// The Compose file, or the saved output of `docker compose config --format json`.
    pub file: String,
    /// Further Compose files, which are merged over it.
    pub overrides: Vec<String>,
    /// The profiles to enable.
    pub profiles: Vec<String>,
    /// Services that do not run.
    pub without: Vec<String>,
    /// The services that clients connect to. The default is all that get faults.
    pub servers: Vec<String>,
    /// Services that test the others, with test templates or with their command. They get no faults.
    pub workload: Vec<String>,
    /// Services that must exit with code 0 before the test begins.
    pub jobs: Vec<String>,
    /// Further services that get no faults.
    pub no_faults: Vec<String>,
    /// Services that exit on purpose when their peers are down, and count on their restart policy.
    pub may_exit: Vec<String>,
    /// Whether the test begins only after `setup_complete`. The default is true if there is a `workload`.
    pub await_setup: Option<bool>,
}

/// A resolved Compose file. Parsing a suite runs Compose; a plan has the result, under `resolved`.
#[derive(Clone, Debug)]
pub struct Compose {
    project: Arc<Project>,
    /// What a plan records.
    value: Arc<Value>,
}

impl Compose {
    fn parse(value: Value) -> Result<Compose> {
        let value = if value.is_string() { json!({ "file": value }) } else { value };
        let project: Project = if let Some(resolved) = value.get("resolved") {
            ensure!(
                value.as_object().is_some_and(|it| it.len() == 1),
                "`resolved` allows no other key"
            );
            Project::deserialize(resolved)?
        } else {
            let options = Options::deserialize(&value)?;
            ensure!(!options.file.is_empty(), "needs `file`");
            let project =
                config::load(&options).and_then(|config| import::project(&config, &options));
            project.context(options.file)?
        };
        project.validate()?;
        project.register_secrets();
        Ok(Compose { value: Arc::new(json!({ "resolved": project })), project: Arc::new(project) })
    }

    #[doc(hidden)]
    pub fn project(&self) -> &Arc<Project> {
        &self.project
    }
}

impl PartialEq for Compose {
    fn eq(&self, other: &Compose) -> bool {
        self.value == other.value
    }
}

impl Serialize for Compose {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Compose {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Compose, D::Error> {
        Compose::parse(Value::deserialize(deserializer)?)
            .map_err(|error| serde::de::Error::custom(format!("compose: {error:#}")))
    }
}

impl JsonSchema for Compose {
    fn schema_name() -> Cow<'static, str> {
        "Compose".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({ "anyOf": [{ "type": "string" }, generator.subschema_for::<Options>(), { "type": "object", "required": ["resolved"] }] })
    }
}
