//! A workload in a suite: its name and its options.
//!
//! ```yaml
//! workloads:
//!   - register: { keys: 8, ops-per-key: 200 }
//!   - set: { keyspace: carts, checkers: [lost-writes] }
//! ```
//!
//! A map with a single entry is how `serde_yaml::with::singleton_map_recursive` reads this enum.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use checker::{Budget, Checker, ReplicaReads};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{DeserializeSeed, EnumAccess, MapAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::activity::FullActivity;
use crate::name_parser::{NameParser, unknown_name};
use crate::registry::{self, Entry, Registered, WorkloadOptions};
use crate::with_command::OptionsFilter;
pub use crate::with_command::WithCommand;
use crate::{CheckerCommand, OptionsError, Variation, Workload};

/// Defines [`WorkloadSpec`] and the registry's built-in entries from one list. Their options are
/// parsed straight from the suite, so that an error has the line of its option.
macro_rules! built_in {
    ($($variant:ident($options:ty) $(in $keyspace:path)?,)*) => {
        /// A workload with its options.
        #[derive(Clone, Debug, PartialEq)]
        pub enum WorkloadSpec {
            $(#[doc = concat!("See [`", stringify!($options), "`].")] $variant($options),)*
            /// A workload of another crate; see [`registry::register`].
            Registered(Registered),
            /// Any other variant with a `check-command`; see [`WorkloadSpec::without_check_command`].
            WithCommand(WithCommand),
        }

        pub(crate) const BUILT_IN: &[Entry] = &[$(Entry::of::<$options>()),*];

        impl WorkloadSpec {
            /// Rejects invalid options.
            pub fn validate(&self) -> Result<(), OptionsError> {
                match self {
                    $(Self::$variant(it) => WorkloadOptions::validate(it),)*
                    Self::Registered(it) => it.validate(),
                    Self::WithCommand(it) => it.validate(),
                }
            }

            /// Builds the workload. Running it *requires* that [`WorkloadSpec::validate`] succeeds.
            pub fn build(&self) -> Arc<dyn Workload> {
                match self {
                    $(Self::$variant(it) => it.build(),)*
                    Self::Registered(it) => it.build(),
                    Self::WithCommand(it) => it.workload.build(),
                }
            }

            /// Returns the keyspace of the workload's keys.
            pub fn keyspace(&self) -> &str {
                match self {
                    $(Self::$variant(_it) => built_in!(@keyspace _it $($keyspace)?),)*
                    Self::Registered(it) => &it.keyspace,
                    Self::WithCommand(it) => it.workload.keyspace(),
                }
            }

            /// Draws other options, for one run of an exploration.
            pub fn vary(&mut self, variation: &mut Variation<'_>) {
                match self {
                    $(Self::$variant(it) => it.vary(variation),)*
                    Self::Registered(it) => it.vary(variation),
                    Self::WithCommand(it) => it.workload.vary(variation),
                }
            }

            fn parse<'de, A: MapAccess<'de>>(entry: Entry, options: A) -> Result<Self, A::Error> {
                match (entry.name(), entry.parser) {
                    $((<$options>::NAME, None) => {
                        <$options>::deserialize(MapAccessDeserializer::new(options)).map(Self::$variant)
                    })*
                    (_, Some(parser)) => parser.parse(options).map(Self::Registered),
                    (name, None) => unreachable!("`{name}` was registered without a parser"),
                }
            }
        }

        impl Serialize for WorkloadSpec {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                match self {
                    $(Self::$variant(it) => to.serialize_newtype_variant(TYPE, 0, <$options>::NAME, it),)*
                    Self::Registered(it) => to.serialize_newtype_variant(TYPE, 0, it.name, &it.json),
                    Self::WithCommand(it) => {
                        let options = it.to_json().map_err(serde::ser::Error::custom)?;
                        to.serialize_newtype_variant(TYPE, 0, it.name, &options)
                    }
                }
            }
        }
    };
    (@keyspace $options:ident) => { &$options.keyspace };
    (@keyspace $options:ident $fixed:path) => { $fixed };
}

built_in! {
    Register(crate::register::RegisterOptions),
    MvRegister(crate::mv_register::MvRegisterOptions),
    Set(crate::set::SetOptions),
    Pipeline(crate::pipeline::PipelineOptions),
    TestTemplate(crate::test_template::TestTemplateOptions) in crate::test_template::KEYSPACE,
    Append(crate::transactions::AppendOptions),
    RwRegister(crate::transactions::RwRegisterOptions),
    LongFork(crate::transactions::LongForkOptions),
    WriteSkew(crate::transactions::WriteSkewOptions),
    Bank(crate::transactions::BankOptions),
    Custom(crate::custom::CustomOptions),
    CasRegister(crate::cas_register::CasRegisterOptions),
    Counter(crate::objects::CounterOptions),
    UniqueIds(crate::objects::UniqueIdsOptions),
    Queue(crate::objects::QueueOptions),
    Lock(crate::objects::LockOptions),
    Log(crate::objects::LogOptions),
    Watch(crate::objects::WatchOptions),
    Predicate(crate::transactions::PredicateOptions),
    Http(crate::HttpOptions),
}

impl WorkloadSpec {
    /// Returns all checkers of a run. They include `activity`, without which a run could be valid although
    /// its operations have failed.
    pub fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let workload = self.build();
        let mut checkers = workload.checkers(replicas, budget);
        if matches!(self.without_check_command(), Self::Registered(_))
            && !checkers.iter().any(|it| it.needs().checks_activity)
        {
            checkers.insert(0, Box::new(FullActivity(self.keyspace().to_owned())));
        }
        checkers
            .extend(self.checker_commands().into_iter().map(|it| Box::new(it) as Box<dyn Checker>));
        checkers
    }

    /// Whether one of its checkers needs local reads, as `convergence` does.
    pub fn compares_replicas(&self) -> bool {
        let checkers = self.build().checkers(1, &Budget::default());
        checkers.iter().any(|it| it.needs().replicas == ReplicaReads::AllLocal)
    }

    /// Whether the user has asked for such a checker. By default it applies only if there are local reads.
    pub fn demands_local_reads(&self) -> bool {
        let has_default_checkers = match self.without_check_command() {
            Self::Register(it) => it.checkers.is_none(),
            Self::CasRegister(it) => it.checkers.is_none(),
            Self::MvRegister(it) => it.checkers.is_none(),
            Self::Set(it) => it.checkers.is_none(),
            other => matches!(other, Self::Pipeline(_)),
        };
        !has_default_checkers && self.compares_replicas()
    }

    /// Returns the programs that check the history: the workload's own, and the suite's `check-command`.
    pub fn checker_commands(&self) -> Vec<CheckerCommand> {
        let added = if let Self::WithCommand(spec) = self { Some(spec.command()) } else { None };
        self.build().describe().checker_command.into_iter().chain(added).collect()
    }

    /// Returns the variant with the workload's own options. Match on this to tell workloads apart.
    pub fn without_check_command(&self) -> &WorkloadSpec {
        if let Self::WithCommand(spec) = self { &spec.workload } else { self }
    }
}

const TYPE: &str = "WorkloadSpec";

impl<'de> Deserialize<'de> for WorkloadSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum(TYPE, &[], SpecParser)
    }
}

struct SpecParser;

impl<'de> Visitor<'de> for SpecParser {
    type Value = WorkloadSpec;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a workload with its options, such as { register: {} }")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<WorkloadSpec, A::Error> {
        let (entry, options) = data.variant_seed(NameParser(&mut |name| {
            let all = registry::all();
            all.iter()
                .find(|it| it.name() == name)
                .copied()
                .ok_or_else(|| unknown_name(name, all.iter().map(Entry::name)))
        }))?;
        options.newtype_variant_seed(OptionsOf(entry))
    }
}

struct OptionsOf(Entry);

impl<'de> DeserializeSeed<'de> for OptionsOf {
    type Value = WorkloadSpec;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<WorkloadSpec, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for OptionsOf {
    type Value = WorkloadSpec;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map of options")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<WorkloadSpec, A::Error> {
        let mut options = OptionsFilter::new(self.0, map);
        let workload = WorkloadSpec::parse(self.0, &mut options)?;
        Ok(options.finish(workload))
    }
}

impl JsonSchema for WorkloadSpec {
    fn schema_name() -> Cow<'static, str> {
        "Workload".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let property = |it: Entry| (it.name().to_owned(), it.schema(generator).to_value());
        let properties: serde_json::Map<_, _> = registry::all().into_iter().map(property).collect();
        json_schema!({
            "description": "Which operations the clients send, and on which keyspace.",
            "type": "object",
            "minProperties": 1,
            "maxProperties": 1,
            "properties": properties,
            "additionalProperties": false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KeyProperty, MvRegisterOptions, RegisterOptions, SetOptions};

    #[derive(Debug, Deserialize)]
    struct Suite {
        #[serde(with = "serde_yaml::with::singleton_map_recursive")]
        workloads: Vec<WorkloadSpec>,
    }

    fn parse(yaml: &str) -> Result<Vec<WorkloadSpec>, String> {
        let suite: Result<Suite, _> = serde_yaml::from_str(yaml);
        suite.map(|suite| suite.workloads).map_err(|error| error.to_string())
    }

    fn refusal(yaml: &str) -> String {
        parse(yaml).and_then(|specs| specs[0].validate().map_err(|e| e.to_string())).unwrap_err()
    }

    #[test]
    fn what_is_not_chosen_has_its_default() {
        let specs = parse("workloads:\n  - register: {}\n  - set: { keys: 2, read-ratio: 0.1 }\n");
        let set = SetOptions { keys: 2, read_ratio: 0.1, ..SetOptions::default() };
        let register = RegisterOptions::default();
        assert_eq!(specs, Ok(vec![WorkloadSpec::Register(register), WorkloadSpec::Set(set)]));
    }

    #[test]
    fn defaults_are_allowed() {
        assert_eq!(WorkloadSpec::Register(RegisterOptions::default()).validate(), Ok(()));
        assert_eq!(WorkloadSpec::Set(SetOptions::default()).validate(), Ok(()));
        assert_eq!(WorkloadSpec::MvRegister(MvRegisterOptions::default()).validate(), Ok(()));
    }

    #[test]
    fn a_register_is_held_to_resurrection_where_it_is_deleted() {
        for options in ["delete-ratio: 0.1", "lives: 2"] {
            let yaml =
                format!("workloads:\n  - register: {{ {options}, checkers: [resurrection] }}\n");
            assert_eq!(parse(&yaml).unwrap()[0].validate(), Ok(()), "{options}");
        }
    }

    #[test]
    fn checkers_are_chosen_by_name() {
        let yaml = "workloads:\n  - register: { checkers: [stale-reads, linearizable] }\n";
        let specs = parse(yaml).unwrap();
        let WorkloadSpec::Register(options) = &specs[0] else { panic!("{specs:?}") };
        assert_eq!(options.properties(), [KeyProperty::StaleReads, KeyProperty::Linearizability]);
    }

    #[test]
    fn an_unknown_checker_is_refused_with_those_known_and_where_it_stands() {
        let refused = refusal("workloads:\n  - register:\n      checkers: [lineariseable]\n");
        for part in [
            "`lineariseable`",
            "`linearizability`, ",
            "`stale-reads`, `lost-writes`, `resurrection`, `false-siblings`, `convergence`",
            "line 3",
        ] {
            assert!(refused.contains(part), "{refused}");
        }
    }

    #[test]
    fn an_unknown_option_or_workload_is_refused_by_name() {
        let refused = refusal("workloads:\n  - set: { key: 2 }\n");
        assert!(refused.contains("`key`") && refused.contains("`ops-per-key`"), "{refused}");
        let refused = refusal("workloads:\n  - stack: {}\n");
        assert!(refused.contains("`stack`") && refused.contains("`register`"), "{refused}");
    }

    #[test]
    fn a_nonsensical_option_is_refused() {
        for options in [
            "register: { keys: 0 }",
            "register: { ops-per-key: 0 }",
            "register: { infos-per-key: 0 }",
            "register: { read-ratio: 1.5 }",
            "register: { keyspace: 'a b' }",
            "set: { keys: 0 }",
            "set: { ops-per-key: 1001 }",
            "set: { read-ratio: -0.1 }",
            "set: { keyspace: '' }",
            "register: { checkers: [] }",
            "set: { checkers: [] }",
            "set: { checkers: [sequential] }",
            "register: { checkers: [staleness, service] }",
            "register: { delete-ratio: 1.5 }",
            "register: { lives: 0 }",
            "register: { checkers: [resurrection] }",
            "set: { checkers: [resurrection] }",
            "mv-register: { keys: 0 }",
            "mv-register: { ops-per-key: 0 }",
            "mv-register: { lives: 0 }",
            "mv-register: { delete-ratio: -1 }",
            "mv-register: { keyspace: ':' }",
            "mv-register: { checkers: [linearizability] }",
            "append: { keys: 0 }",
            "append: { writes-per-key: 0 }",
            "append: { checkers: [] }",
            "append: { checkers: [bank] }",
            "rw-register: { max-length: 101 }",
            "rw-register: { read-ratio: 2 }",
            "long-fork: { keys: 1 }",
            "write-skew: { keyspace: 'a/b' }",
            "bank: { accounts: 1 }",
            "bank: { initial-balance: 0 }",
            "bank: { max-transfer: 0 }",
            "bank: { checkers: [serializable] }",
        ] {
            let refused = refusal(&format!("workloads:\n  - {options}\n"));
            assert!(refused.contains(": expected "), "{options}: {refused}");
        }
    }

    #[test]
    fn a_spec_reads_back_as_it_is_written() {
        let specs = parse("workloads:\n  - set: { keyspace: carts, checkers: [lost-writes] }\n");
        let spec = specs.unwrap().remove(0);
        let yaml = serde_yaml::to_string(&spec).unwrap();
        assert_eq!(serde_yaml::from_str::<WorkloadSpec>(&yaml).unwrap(), spec);
    }
}
