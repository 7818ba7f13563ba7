//! Tests the registry, and how workloads and drivers are matched.

use std::sync::Arc;

use checker::{Budget, Checker, Function, Property};
use serde_json::json;
use serde_yaml::with::singleton_map_recursive;
use workloads::{
    ChaCha8Rng, Datatype, Generator, Protocol, RegisterOptions, Variation, Workload, WorkloadInfo,
    WorkloadOptions, WorkloadSpec, registry,
};

pub(crate) fn parse(yaml: &str) -> Result<WorkloadSpec, String> {
    let spec = singleton_map_recursive::deserialize(serde_yaml::Deserializer::from_str(yaml));
    let spec: WorkloadSpec = spec.map_err(|it| it.to_string())?;
    spec.validate().map(|()| spec).map_err(|it| it.to_string())
}

#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Locks {
    count: u32,
    fair: bool,
}

impl WorkloadOptions for Locks {
    const NAME: &str = "locks";
    const SUMMARY: &str = "Locks.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        self.count = variation.one_of("locks", [5, 9]);
    }
}

impl Workload for Locks {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Acquire, Function::Release];
        WorkloadInfo::new(Self::NAME, Self::NAME, Datatype::Custom, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        RegisterOptions::default().build().generator(rng)
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        if self.fair { Vec::new() } else { vec![Box::new(checker::Crashes)] }
    }
}

#[test]
fn a_registered_workload_is_parsed_varied_and_described() {
    registry::register::<Locks>();
    registry::register::<Locks>();
    assert_eq!(registry::all().iter().filter(|it| it.name() == "locks").count(), 1);
    let mut spec = parse("locks:").unwrap();
    spec.vary(&mut Variation::new(&mut |_, _| 1));
    assert_eq!(json!(spec), json!({"locks": {"count": 9, "fair": false}}));
    let error = parse("\nlocks: { count: 1, fair: 3 }").unwrap_err();
    assert!(error.contains("fair: invalid type") && error.contains("line 2"), "{error}");
    assert!(parse("latch: {}").unwrap_err().contains("`locks`"));
    let schema = &json!(schemars::schema_for!(WorkloadSpec))["properties"];
    assert_eq!(schema["locks"]["properties"]["fair"]["type"], "boolean");
    assert_eq!(schema["bank"]["properties"]["accounts"]["minimum"], 2);
}

#[test]
fn a_registered_workload_needs_a_checker_and_operations_that_succeed() {
    registry::register::<Locks>();
    assert!(parse("locks: { fair: true }").unwrap_err().contains("`Workload::checkers`"));
    let checkers = parse("locks:").unwrap().checkers(1, &Budget::default());
    let history = crate::custom::history(
        "locks:0",
        &[["acquire", "1", "ok", "1"], ["release", "1", "fail", "1"]],
    );
    assert_eq!(checkers[0].check(&history).verdict(), checker::Verdict::Unknown);
}

#[test]
fn every_workload_has_a_default_that_some_client_runs() {
    for entry in registry::all() {
        let spec = entry.default_spec().unwrap();
        let workload = spec.build();
        assert_eq!(
            (workload.describe().name, workload.describe().keyspace),
            (entry.name(), spec.keyspace())
        );
        // Only the driver of the bundled store runs pipelines.
        let is_supported =
            workloads::connector(&*workload, &Protocol::Command(Vec::new()), &[]).is_ok();
        assert_eq!(is_supported, entry.name() != "pipeline");
    }
}

#[test]
fn only_the_missing_operations_are_named() {
    let error = |workload: &dyn Workload| {
        workloads::connector(workload, &Protocol::Etcd, &[]).err().unwrap().to_string()
    };
    assert!(error(&*parse("pipeline:").unwrap().build()).contains("needs `pipeline` on registers"));
    assert!(error(&Locks::default()).contains("needs `acquire`, `release` as"));
}

#[test]
fn suites_take_the_properties_of_the_command_line() {
    // Runs mark no reads as final.
    for property in Property::all().filter(|it| *it != Property::Eventual) {
        let with = |it: &registry::Entry| {
            parse(&format!("{}: {{ checkers: [{property}, liveness] }}", it.name())).ok()
        };
        let spec = registry::all().iter().find_map(with).unwrap_or_else(|| panic!("{property}"));
        let expected = property.checker(&checker::CheckSettings::default()).name();
        assert_eq!(spec.build().checkers(1, &Budget::default())[1].name(), expected);
    }
}

#[test]
fn every_workload_takes_a_checker_command_and_keeps_it_in_plans() {
    registry::register::<Locks>();
    let schema = json!(schemars::schema_for!(WorkloadSpec));
    let read = |yaml: &str| -> WorkloadSpec {
        singleton_map_recursive::deserialize(serde_yaml::Deserializer::from_str(yaml)).unwrap()
    };
    let checkers = |spec: &WorkloadSpec| {
        spec.checkers(1, &Budget::default())
            .iter()
            .map(|checker| checker.name())
            .collect::<Vec<_>>()
    };
    for entry in registry::all() {
        let (name, plain) = (entry.name(), entry.default_spec().unwrap());
        let mut written = json!(plain);
        written[name]["check-command"] = json!(["./check", "1"]);
        written[name]["check-seconds"] = json!(5);
        let mut spec = read(&written.to_string());
        assert_eq!(json!(spec), written);
        assert_eq!(spec.validate(), plain.validate());
        assert_eq!(checkers(&spec), [checkers(&plain), vec!["command"]].concat());
        spec.vary(&mut Variation::new(&mut |_, _| 0));
        assert_eq!(spec.checker_commands()[0].to_string(), "`./check 1`");
        assert_eq!(schema["properties"][name]["properties"]["check-command"]["type"], "array");
    }
}

#[test]
fn mistakes_in_and_beside_a_checker_command_are_refused() {
    for (options, expected) in [
        ("check-command: []", "check-command: expected a program"),
        ("check-seconds: 5", "check-command: expected a program"),
        ("check-command: [a], check-seconds: 0", "check-seconds: expected a number"),
        ("check-command: [a], check-command: [b]", "duplicate field `check-command`"),
        ("check-command: [a], keys: 0", "keys: expected a number"),
        ("keys: 1,\n check-command: a", "expected a sequence at line 2"),
        ("keys: 1,\n check-comand: [a]", "`check-command`, `check-seconds` at line 2"),
    ] {
        let error = parse(&format!("append: {{ {options} }}")).unwrap_err();
        assert!(error.contains(expected), "{options}: {error}");
    }
}
