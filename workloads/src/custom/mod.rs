//! Operations that a suite declares. They reach the client and the history unchanged, and a built-in
//! model or a [command](CheckerCommand) checks them.

mod argument;
mod results;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use checker::model::ModelName;
use checker::{Budget, CheckSettings, Checker, Event, Function, History};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::argument::{Argument, PLACEHOLDERS};
use self::results::KnownResults;
use crate::activity::FullActivity;
use crate::cas_register::CasChecker;
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError, refuse_unless};
use crate::with_command::{SECONDS_DEFAULT, SECONDS_MAX};
use crate::{
    CheckerCommand, Datatype, FinalReads, Generator, Invocation, KeyProperty, OperationKind,
    OwnOperations, Variation, Workload, WorkloadInfo, WorkloadOptions, json, property,
};

const RESERVED: [&str; 4] = ["init", "close", "error", "read-replica"];

/// Options of the `custom` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct CustomOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many keys are in use at a time.
    #[schemars(range(min = 1, max = 1_000_000))]
    keys: u64,
    /// Operations on a key before a new one replaces it.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    ops_per_key: u64,
    /// Operations with an unknown outcome before a key is replaced.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    infos_per_key: u64,
    /// The operations that clients send.
    operations: Vec<CustomOperation>,
    /// Built-in properties to check.
    checkers: Vec<KeyProperty>,
    /// The model for `linearizability`, which `checkers` must list. By default it is inferred from the
    /// names of the operations.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("examples" = ModelName::ALL.map(ModelName::name)))]
    model: Option<String>,
    /// A program that reads the history from standard input and prints a verdict.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    check_command: Vec<String>,
    /// How long that program may take, in seconds.
    #[schemars(range(min = 1, max = SECONDS_MAX))]
    check_seconds: u64,
}

/// One kind of operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CustomOperation {
    /// The `type` of its requests, and its `f` in the history.
    name: String,
    /// How often it is chosen, relative to the others.
    #[serde(default = "one")]
    weight: u32,
    /// Its argument: any JSON, with the placeholders `$unique`, `$between` and `$one-of`.
    #[serde(default, skip_serializing_if = "serde_json::Value::is_null")]
    value: serde_json::Value,
    /// Whether it is also sent to every node for every key at the end. It must change nothing.
    #[serde(default, skip_serializing_if = "options::is_default")]
    r#final: bool,
}

fn one() -> u32 {
    1
}

impl CustomOperation {
    /// Always `Other`, so that an alias such as `get` is sent and recorded as the suite spells it.
    fn function(&self) -> Function {
        Function::Other(self.name.clone())
    }

    fn validate(&self) -> Result<(), OptionsError> {
        let CustomOperation { name, value, .. } = self;
        options::keyspace(name).map_err(|it| OptionsError { option: "operations", ..it })?;
        let expected = format!("a name other than {}", RESERVED.join(", "));
        refuse_unless(!RESERVED.contains(&name.as_str()), "operations", &expected, name)?;
        refuse_unless(
            self.weight > 0 || self.r#final,
            "operations",
            "a weight above 0, or `final: true`",
            name,
        )?;
        let found = format!("{value} in `{name}`");
        refuse_unless(json::exact(value).is_some(), "value", json::EXACT, &found)?;
        refuse_unless(Argument::parse(value).is_some(), "value", PLACEHOLDERS, &found)?;
        refuse_unless(
            !self.r#final || value.is_null(),
            "value",
            "none in a final operation",
            &found,
        )
    }
}

impl Default for CustomOptions {
    fn default() -> CustomOptions {
        CustomOptions {
            keyspace: Self::NAME.into(),
            keys: 4,
            ops_per_key: 200,
            infos_per_key: 10,
            operations: Vec::new(),
            checkers: Vec::new(),
            model: None,
            check_command: Vec::new(),
            check_seconds: SECONDS_DEFAULT,
        }
    }
}

impl WorkloadOptions for CustomOptions {
    const NAME: &str = "custom";
    const SUMMARY: &str = "Operations of your own, checked by a built-in model or by your command.";
    const EXAMPLE: &str =
        r#"{"operations": [{"name": "generate"}], "checkers": ["linearizability"]}"#;

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }

    fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, 1_000_000_000)?;
        options::count("infos-per-key", self.infos_per_key, 1_000_000_000)?;
        options::count("check-seconds", self.check_seconds, SECONDS_MAX)?;
        let has_weight = self.operations.iter().any(|it| it.weight > 0);
        refuse_unless(has_weight, "operations", "at least one with a weight above 0", "none")?;
        let mut functions = BTreeSet::new();
        for operation in &self.operations {
            operation.validate()?;
            let f = Function::named(&operation.name);
            let found = format!("`{}` as a second `{f}`", operation.name);
            refuse_unless(functions.insert(f), "operations", "distinct operations", &found)?;
        }
        if let Some(model) = &self.model {
            let known = format!("one of {}", ModelName::ALL.map(ModelName::name).join(", "));
            refuse_unless(model.parse::<ModelName>().is_ok(), "model", &known, model)?;
            let is_used = self.checkers.contains(&KeyProperty::Linearizability);
            refuse_unless(is_used, "model", "none unless `checkers` has linearizability", model)?;
        }
        if self.checkers.is_empty() {
            let has_command = !self.check_command.is_empty();
            return refuse_unless(
                has_command,
                "checkers",
                "a property or a `check-command`",
                "none",
            );
        }
        if self.check_command.is_empty() {
            options::properties(&self.checkers, &property::accepted_by(Self::NAME, &[]))
        } else {
            options::known_properties(&self.checkers, &property::accepted_by(Self::NAME, &[]))
        }
    }

    fn vary(&mut self, _: &mut Variation<'_>) {
        self.checkers.retain(|it| !it.is_deadline());
    }
}

impl Workload for CustomOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = self.operations.iter().map(CustomOperation::function);
        WorkloadInfo {
            checker_command: (!self.check_command.is_empty()).then(|| CheckerCommand {
                keyspace: self.keyspace.clone(),
                words: self.check_command.clone(),
                timeout: Duration::from_secs(self.check_seconds),
            }),
            ..WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Custom, operations)
        }
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, self.ops_per_key);
        let parse = |it: &CustomOperation| {
            (it.clone(), Argument::parse(&it.value).expect("the options were validated"))
        };
        let operations = self.operations.iter().map(parse).collect();
        Box::new(CustomGenerator { rng, keys, infos_per_key: self.infos_per_key, operations })
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let model = self.model.as_ref().and_then(|it| it.parse().ok());
        let terms = CheckSettings { model, budget: budget.clone(), ..CheckSettings::default() };
        let activity: Box<dyn Checker> = Box::new(FullActivity(self.keyspace.clone()));
        let has_cas = self.operations.iter().any(|it| it.name == Function::Cas.name());
        let checker = |it: &KeyProperty| -> Box<dyn Checker> {
            let keyspace = self.keyspace.clone();
            let inner = match (it, model) {
                (KeyProperty::Linearizability, None | Some(ModelName::Register)) if has_cas => {
                    Box::new(CasChecker { keyspace, budget: budget.clone() })
                }
                _ => property::checker(*it, &keyspace, replicas, &terms),
            };
            let ignores_results = it.is_deadline() || *it == KeyProperty::Service;
            if ignores_results {
                inner
            } else {
                Box::new(KnownResults(self.keyspace.as_str().into(), inner))
            }
        };
        std::iter::once(activity).chain(self.checkers.iter().map(checker)).collect()
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }

    fn own_operations(&self) -> Option<&dyn OwnOperations> {
        Some(self)
    }
}

impl FinalReads for CustomOptions {
    fn transactions(&self, history: &History) -> Vec<Invocation> {
        let reads = |key: &str| {
            let key = key.to_owned();
            let finals = self.operations.iter().filter(|it| it.r#final);
            finals.map(move |it| Invocation {
                f: it.function(),
                key: key.clone(),
                value: checker::Value::Nil,
            })
        };
        history.keys(&self.keyspace).into_iter().flat_map(reads).collect()
    }
}

impl OwnOperations for CustomOptions {
    fn classify(&self, f: &Function, _: &str, argument: &checker::Value) -> Option<OperationKind> {
        let Function::Other(name) = Function::named(f.name()) else {
            return OperationKind::of(f, argument);
        };
        // The suite's `poll` or `renew` need not mean what it does in a built-in workload.
        let is_final = self.operations.iter().any(|it| it.r#final && it.name == name);
        Some(if is_final { OperationKind::Read } else { OperationKind::Named(name) })
    }

    fn restore(&self, parsed: Invocation) -> Invocation {
        let declared = self.operations.iter().find(|it| Function::named(&it.name) == parsed.f);
        let Some(declared) = declared else { return parsed };
        let value = Argument::parse(&declared.value)
            .and_then(|it| json::exact(&it.restore(&serde_json::json!(parsed.value))?));
        Invocation { f: declared.function(), key: parsed.key, value: value.unwrap_or(parsed.value) }
    }
}

struct CustomGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    infos_per_key: u64,
    operations: Vec<(CustomOperation, Argument)>,
}

impl Generator for CustomGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        let drawn = self.operations.choose_weighted(&mut self.rng, |it| u64::from(it.0.weight));
        let (operation, argument) = drawn.expect("the weights were validated");
        let value =
            json::exact(&argument.draw(key, &mut self.rng)).expect("the value was validated");
        Some(Invocation { f: operation.function(), key: key.name.clone(), value })
    }

    fn observe(&mut self, event: &Event) {
        self.keys.count_info(event, self.infos_per_key);
    }
}
