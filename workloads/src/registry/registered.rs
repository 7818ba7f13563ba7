//! The options of another crate's workload, with their type erased.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use serde::de::{Error as _, MapAccess};
use serde_json::{Map, Value};

use crate::{OptionsError, Variation, Workload, WorkloadOptions, options};

/// The options of a workload that was added by [`register`](super::register).
#[derive(Clone)]
pub struct Registered {
    pub(crate) name: &'static str,
    pub(crate) keyspace: String,
    /// The options with their defaults filled in, as a plan records them.
    pub(crate) json: Value,
    options: Arc<dyn ErasedOptions>,
}

trait ErasedOptions: Send + Sync + RefUnwindSafe {
    fn workload(&self) -> Arc<dyn Workload>;
    fn check(&self) -> Result<(), OptionsError>;
    fn varied(&self, variation: &mut Variation<'_>) -> Registered;
}

impl<T: WorkloadOptions> ErasedOptions for T {
    fn workload(&self) -> Arc<dyn Workload> {
        self.build()
    }

    fn check(&self) -> Result<(), OptionsError> {
        self.validate()
    }

    fn varied(&self, variation: &mut Variation<'_>) -> Registered {
        let mut options = self.clone();
        options.vary(variation);
        Registered::new(options).expect("options of this type were serialized before")
    }
}

impl Registered {
    fn new<T: WorkloadOptions>(options: T) -> serde_json::Result<Registered> {
        let (json, keyspace) =
            (serde_json::to_value(&options)?, options.build().describe().keyspace.into());
        Ok(Registered { name: T::NAME, keyspace, json, options: Arc::new(options) })
    }

    pub(crate) fn build(&self) -> Arc<dyn Workload> {
        self.options.workload()
    }

    pub(crate) fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        self.options.check()?;
        let workload = self.build();
        let is_checked = workload.describe().checker_command.is_some()
            || !workload.checkers(1, &checker::Budget::default()).is_empty();
        options::refuse_unless(
            is_checked,
            "checkers",
            "at least one from `Workload::checkers`",
            "none",
        )
    }

    pub(crate) fn vary(&mut self, variation: &mut Variation<'_>) {
        *self = self.options.varied(variation);
    }
}

impl PartialEq for Registered {
    fn eq(&self, other: &Registered) -> bool {
        (self.name, &self.json) == (other.name, &other.json)
    }
}

impl fmt::Debug for Registered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.json)
    }
}

/// Parses options by way of JSON. An error names its option, and has the position of the whole map.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OptionsParser(fn(Value) -> serde_json::Result<Registered>);

impl OptionsParser {
    pub(super) fn of<T: WorkloadOptions>() -> OptionsParser {
        OptionsParser(|json| Registered::new(T::deserialize(json)?))
    }

    pub(crate) fn parse<'de, A: MapAccess<'de>>(self, mut map: A) -> Result<Registered, A::Error> {
        let mut options = Map::new();
        while let Some((key, value)) = map.next_entry::<String, Value>()? {
            if options.insert(key.clone(), value).is_some() {
                return Err(A::Error::custom(format!("duplicate field `{key}`")));
            }
        }
        self.0(options.clone().into()).map_err(|error| {
            let error = error.to_string();
            let fails_alike = |json| self.0(json).is_err_and(|it| it.to_string() == error);
            let cause = options.into_iter().find(|it| fails_alike(Value::from_iter([it.clone()])));
            match cause.filter(|_| !fails_alike(Map::new().into())) {
                Some((key, _)) => A::Error::custom(format!("{key}: {error}")),
                None => A::Error::custom(error),
            }
        })
    }
}
