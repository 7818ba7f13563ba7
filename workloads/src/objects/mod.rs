//! Workloads on counters, id generators, queues, leased locks, logs and watches.

/// Defines the options of one workload, with their defaults, limits and properties. The module adds
/// `impl Workload`, and `vary_options`.
macro_rules! object_options {
    ($options:ident, $name:literal, $summary:literal,
     checkers: [$($default:ident),*] or [$($other:ident),*],
     $(#[doc = $doc:literal] $field:ident as $key:literal: $type:ty = $value:literal in $min:literal..=$max:literal,)*) => {
        #[doc = concat!("Options of the `", $name, "` workload.")]
        #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
        #[non_exhaustive]
        pub struct $options {
            /// The keyspace of its keys.
            pub keyspace: String,
            $(#[doc = $doc] #[schemars(range(min = $min, max = $max))] pub $field: $type,)*
            /// The properties to check. Replaces the default list.
            pub checkers: Vec<crate::Promise>,
        }

        impl Default for $options {
            fn default() -> $options {
                let checkers = vec![$(crate::Promise::$default),*];
                $options { keyspace: $name.into(), $($field: $value,)* checkers }
            }
        }

        impl crate::WorkloadOptions for $options {
            const NAME: &str = $name;
            const SUMMARY: &str = $summary;

            fn build(&self) -> std::sync::Arc<dyn crate::Workload> {
                std::sync::Arc::new(self.clone())
            }

            fn validate(&self) -> Result<(), crate::OptionsError> {
                use crate::{Promise, options};
                options::keyspace(&self.keyspace)?;
                $(options::refuse_unless(
                    ($min..=$max).contains(&self.$field),
                    $key,
                    &format!("a number from {} to {}", $min, $max),
                    &self.$field.to_string(),
                )?;)*
                let known = [
                    $(Promise::$default,)* $(Promise::$other,)*
                    Promise::Liveness, Promise::Uninterrupted, Promise::Service,
                ];
                options::properties(&self.checkers, &known)
            }

            fn vary(&mut self, variation: &mut crate::Variation<'_>) {
                self.vary_options(variation);
                self.checkers.retain(|it| !it.is_deadline());
            }
        }
    };
}

mod counter;
pub(crate) mod fields;
mod lock;
mod log;
mod queue;
mod unique_ids;
mod watch;

use checker::{Checker, Function, History, Terms, Value};

pub use self::counter::CounterOptions;
pub use self::lock::LockOptions;
pub use self::log::LogOptions;
pub use self::queue::QueueOptions;
pub use self::unique_ids::UniqueIdsOptions;
pub use self::watch::WatchOptions;
use crate::activity::FullActivity;
use crate::{Invocation, Promise, promise};

/// Returns `activity`, and then the checker of each property.
fn checkers(keyspace: &str, properties: &[Promise], terms: &Terms) -> Vec<Box<dyn Checker>> {
    let activity: Box<dyn Checker> = Box::new(FullActivity(keyspace.to_owned()));
    let checkers = properties.iter().map(|it| promise::checker(*it, keyspace, 0, terms));
    std::iter::once(activity).chain(checkers).collect()
}

/// Returns one operation for each key of `keyspace` that `history` has used.
fn for_each_key(history: &History, keyspace: &str, f: &Function, value: &Value) -> Vec<Invocation> {
    let invocation = |key: &str| Invocation { f: f.clone(), key: key.into(), value: value.clone() };
    history.keys(keyspace).into_iter().map(invocation).collect()
}
