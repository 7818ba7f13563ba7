//! The options `check-command` and `check-seconds`, which every workload accepts.
//!
//! They are taken out of a workload's options during parsing, so no options struct has to declare
//! them. A workload that does declare one of them, such as `custom`, gets both.

use std::time::Duration;

use schemars::JsonSchema;
use serde::de::value::{self, StrDeserializer};
use serde::de::{self, DeserializeSeed, MapAccess};
use serde_json::Value;

use crate::name_parser::NameParser;
use crate::registry::Entry;
use crate::{CheckerCommand, OptionsError, WorkloadSpec, options};

const COMMAND: &str = "check-command";
const SECONDS: &str = "check-seconds";
pub(crate) const OPTION_NAMES: [&str; 2] = [COMMAND, SECONDS];
pub(crate) const SECONDS_DEFAULT: u64 = 60;
pub(crate) const SECONDS_MAX: u64 = 86_400;

/// A workload whose history a command checks, in addition to the workload's own checkers.
#[derive(Clone, Debug, PartialEq)]
pub struct WithCommand {
    pub(crate) name: &'static str,
    pub(crate) workload: Box<WorkloadSpec>,
    options: CommandOptions,
}

#[derive(Clone, Debug, Default, PartialEq, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct CommandOptions {
    /// A program that reads the history from standard input and prints a verdict.
    #[schemars(with = "Vec<String>", length(min = 1))]
    check_command: Option<Vec<String>>,
    /// How long that program may take, in seconds.
    #[schemars(with = "u64", range(min = 1, max = SECONDS_MAX), extend("default" = SECONDS_DEFAULT))]
    check_seconds: Option<u64>,
}

impl WithCommand {
    pub(crate) fn command(&self) -> CheckerCommand {
        CheckerCommand {
            keyspace: self.workload.keyspace().to_owned(),
            words: self.options.check_command.clone().unwrap_or_default(),
            timeout: Duration::from_secs(self.options.check_seconds.unwrap_or(SECONDS_DEFAULT)),
        }
    }

    pub(crate) fn validate(&self) -> Result<(), OptionsError> {
        let CheckerCommand { words, timeout, .. } = self.command();
        options::refuse_unless(!words.is_empty(), COMMAND, "a program and its arguments", "none")?;
        options::count(SECONDS, timeout.as_secs(), SECONDS_MAX)?;
        self.workload.validate()
    }

    /// Returns all options in one map, as a plan records them.
    pub(crate) fn to_json(&self) -> serde_json::Result<Value> {
        let mut options = serde_json::to_value(&self.workload)?[self.name].take();
        options[COMMAND] = self.command().words.into();
        if let Some(seconds) = self.options.check_seconds {
            options[SECONDS] = seconds.into();
        }
        Ok(options)
    }
}

/// The options of a workload without those of the command, which it collects. Unlike
/// `serde(flatten)`, it buffers nothing, so errors keep their positions.
pub(crate) struct OptionsFilter<A> {
    entry: Entry,
    map: A,
    options: CommandOptions,
}

impl<A> OptionsFilter<A> {
    pub(crate) fn new(entry: Entry, map: A) -> OptionsFilter<A> {
        OptionsFilter { entry, map, options: CommandOptions::default() }
    }

    /// Adds the collected options to `workload`, if there were any.
    pub(crate) fn finish(mut self, workload: WorkloadSpec) -> WorkloadSpec {
        self.options.check_seconds.take_if(|it| *it == SECONDS_DEFAULT);
        if self.options == CommandOptions::default() {
            return workload;
        }
        let (name, workload) = (self.entry.name(), Box::new(workload));
        WorkloadSpec::WithCommand(WithCommand { name, workload, options: self.options })
    }
}

impl<'de, A: MapAccess<'de>> OptionsFilter<A> {
    /// Collects options up to the next one of the workload, and passes its name to `parse_key`.
    fn advance(
        &mut self,
        parse_key: &mut dyn FnMut(&str) -> Result<(), value::Error>,
    ) -> Result<(), A::Error> {
        let OptionsFilter { entry, map, options } = self;
        let mut classify = |key: &str| match OPTION_NAMES.into_iter().find(|name| *name == key) {
            Some(name) if !entry.declares_command() => Ok(Some(name)),
            _ => parse_key(key).map(|()| None).map_err(|error| with_option_names(&error)),
        };
        while let Some(name) = map.next_key_seed(NameParser(&mut classify))?.flatten() {
            let is_duplicate = match name {
                COMMAND => options.check_command.replace(map.next_value()?).is_some(),
                _ => options.check_seconds.replace(map.next_value()?).is_some(),
            };
            if is_duplicate {
                return Err(de::Error::duplicate_field(name));
            }
        }
        Ok(())
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for OptionsFilter<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        let (mut seed, mut key) = (Some(seed), None);
        self.advance(&mut |name| {
            let seed = seed.take().expect("`advance` parses at most one key");
            key = Some(seed.deserialize(StrDeserializer::new(name))?);
            Ok(())
        })?;
        Ok(key)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Completes serde's list of expected fields, from which the harness suggests a spelling.
fn with_option_names(error: &value::Error) -> String {
    let message = error.to_string();
    match message.rsplit_once(", expected ") {
        Some((unknown, known)) if !known.contains(COMMAND) => {
            let known = known.trim_start_matches("one of ").replace(" or ", ", ");
            format!("{unknown}, expected one of {known}, `{COMMAND}`, `{SECONDS}`")
        }
        _ => message,
    }
}
