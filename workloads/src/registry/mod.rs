//! The workloads that suites can name: those listed in [`spec`](crate::spec), and those that another
//! crate has registered.
//!
//! ```
//! use std::sync::Arc;
//! use checker::{Budget, Checker, Function, Linearizability, Value};
//! use workloads::{ChaCha8Rng, Datatype, Generator, Invocation, registry};
//! use workloads::{Workload, WorkloadInfo, WorkloadOptions};
//!
//! #[derive(Clone, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
//! struct UniqueIds {}
//!
//! impl WorkloadOptions for UniqueIds {
//!     const NAME: &str = "ids";
//!     const SUMMARY: &str = "Ids that must all differ.";
//!     fn build(&self) -> Arc<dyn Workload> { Arc::new(self.clone()) }
//! }
//!
//! impl Workload for UniqueIds {
//!     fn describe(&self) -> WorkloadInfo<'_> {
//!         WorkloadInfo::new(Self::NAME, "ids", Datatype::UniqueIds, [Function::Generate])
//!     }
//!     fn generator(&self, _: ChaCha8Rng) -> Box<dyn Generator> { Box::new(self.clone()) }
//!     fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
//!         vec![Box::new(Linearizability::guessed("ids"))]
//!     }
//! }
//!
//! impl Generator for UniqueIds {
//!     fn next(&mut self, _worker: u32) -> Option<Invocation> {
//!         Some(Invocation { f: Function::Generate, key: "ids:0".into(), value: Value::Nil })
//!     }
//! }
//!
//! registry::register::<UniqueIds>();
//! assert!(serde_json::from_str::<workloads::WorkloadSpec>(r#"{"ids": {}}"#).is_ok());
//! ```

mod registered;

use std::any::TypeId;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, Mutex, PoisonError};

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::registered::OptionsParser;
pub use self::registered::Registered;
use crate::spec::BUILT_IN;
use crate::with_command::{CommandOptions, OPTION_NAMES};
use crate::{OptionsError, Variation, Workload, WorkloadSpec};

static REGISTERED: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

/// The options of a workload, as a suite writes them: a struct with named fields.
pub trait WorkloadOptions:
    Clone + Serialize + DeserializeOwned + JsonSchema + Send + Sync + RefUnwindSafe + 'static
{
    /// The workload's name in suites.
    const NAME: &str;
    /// One sentence for help texts and the schema.
    const SUMMARY: &str;
    /// Values for the options without a default, as JSON.
    const EXAMPLE: &str = "{}";

    /// Builds the workload. This is called often, also before the options are validated.
    fn build(&self) -> Arc<dyn Workload>;
    /// Rejects invalid options.
    fn validate(&self) -> Result<(), OptionsError> {
        Ok(())
    }
    /// Draws other options, for one run of an exploration.
    fn vary(&mut self, _variation: &mut Variation<'_>) {}
}

/// A workload that suites can name.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    name: &'static str,
    summary: &'static str,
    example: &'static str,
    type_id: TypeId,
    schema: fn(&mut SchemaGenerator) -> Schema,
    /// `None` for built-in workloads, which [`WorkloadSpec`] parses itself.
    pub(crate) parser: Option<OptionsParser>,
}

impl Entry {
    pub(crate) const fn of<T: WorkloadOptions>() -> Entry {
        let (name, summary, example) = (T::NAME, T::SUMMARY, T::EXAMPLE);
        Entry {
            name,
            summary,
            example,
            type_id: TypeId::of::<T>(),
            schema: T::json_schema,
            parser: None,
        }
    }

    /// Returns the workload's name in suites.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns one sentence about the workload.
    pub fn summary(&self) -> &'static str {
        self.summary
    }

    /// Returns the workload with its default options, or `None` if [`WorkloadOptions::EXAMPLE`]
    /// lacks a required one.
    pub fn default_spec(&self) -> Option<WorkloadSpec> {
        let options: serde_json::Value = serde_json::from_str(self.example).ok()?;
        serde_json::from_value(serde_json::json!({ self.name: options })).ok()
    }

    /// Returns the JSON schema of the workload's options.
    pub fn schema(&self, generator: &mut SchemaGenerator) -> Schema {
        let mut schema = (self.schema)(generator);
        schema.insert("description".to_owned(), self.summary.into());
        if schema.get("required").is_none() {
            // In YAML, `register:` stands for `register: {}`.
            schema.insert("type".to_owned(), ["object", "null"].into());
        }
        if !self.declares_command() {
            let command = CommandOptions::json_schema(generator).to_value();
            let properties =
                schema.ensure_object().entry("properties").or_insert(serde_json::Value::Null);
            for name in OPTION_NAMES {
                properties[name] = command["properties"][name].clone();
            }
        }
        schema
    }

    /// Whether the workload's own options include `check-command` or `check-seconds`.
    pub(crate) fn declares_command(&self) -> bool {
        let settings = SchemaSettings::default().with(|settings| settings.inline_subschemas = true);
        let schema = (self.schema)(&mut settings.into_generator()).to_value();
        OPTION_NAMES.iter().any(|name| schema["properties"].get(name).is_some())
    }
}

/// Returns every workload, the built-in ones first.
pub fn all() -> Vec<Entry> {
    let registered = REGISTERED.lock().unwrap_or_else(PoisonError::into_inner);
    let built_in = BUILT_IN.iter().filter(|it| registered.iter().all(|own| own.name != it.name));
    built_in.chain(&*registered).copied().collect()
}

/// Adds a workload for this process. Call it before a suite is parsed; a second call does nothing.
///
/// It replaces a built-in workload of the same name, so that a release which adds one breaks no crate.
///
/// *Panics* if another registered workload has the same name.
pub fn register<T: WorkloadOptions>() {
    let mut registered = REGISTERED.lock().unwrap_or_else(PoisonError::into_inner);
    let entry = Entry { parser: Some(OptionsParser::of::<T>()), ..Entry::of::<T>() };
    match BUILT_IN
        .iter()
        .filter(|it| it.type_id == entry.type_id)
        .chain(&*registered)
        .find(|it| it.name == entry.name)
    {
        Some(it) => assert!(it.type_id == entry.type_id, "two workloads are named `{}`", it.name),
        None => registered.push(entry),
    }
}
