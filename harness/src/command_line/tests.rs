//! Tests that all commands name and parse their options alike, and how failures end them.

use clap::{Arg, Command, CommandFactory, Parser};
use itertools::Itertools as _;
use store_cli::{Failure, HARNESS_FAILED};

use super::{Arguments, catch_panic};
use crate::output::failure::failure_text;
use crate::output::help;

/// Every other command must take the options of a result.
const WITHOUT_VERDICT: &str = "adapter artifact bugs bundle completions ctl doctor exec faults init logs man marks node scale \
    schema serve store suites targets workloads";

/// Returns the visible commands below `parent` at any depth.
fn commands(parent: &Command) -> Vec<Command> {
    let visible = parent.get_subcommands().filter(|it| !it.is_hide_set());
    visible.flat_map(|it| [vec![it.clone()], commands(it)].concat()).collect()
}

fn option<'c>(command: &'c Command, name: &str) -> Option<&'c Arg> {
    let is_named =
        |it: &&Arg| it.get_long_and_visible_aliases().is_some_and(|all| all.contains(&name));
    command.get_arguments().find(is_named)
}

fn value_name(argument: &Arg) -> String {
    argument.get_value_names().unwrap_or_default().iter().join(" ")
}

fn accepts(argument: &Arg, value: &str) -> bool {
    let alone = Arg::new("value").value_parser(argument.get_value_parser().clone());
    Command::new("test").arg(alone).try_get_matches_from(["test", value]).is_ok()
}

#[test]
fn every_command_with_a_verdict_takes_the_options_of_a_result() {
    for command in Arguments::command().get_subcommands().filter(|it| !it.is_hide_set()) {
        let has_verdict = !WITHOUT_VERDICT.split(' ').contains(&command.get_name());
        let names = ["results", "output", "json"];
        assert_eq!(names.iter().all(|it| option(command, it).is_some()), has_verdict, "{command}");
    }
}

#[test]
fn every_command_and_option_is_described() {
    let root = Arguments::command();
    let text = help::group_subcommands(root.clone()).render_help().to_string();
    for command in root.get_subcommands().filter(|it| !it.is_hide_set()) {
        let line = format!("  {:14}{}\n", command.get_name(), command.get_about().unwrap());
        assert!(text.contains(&line), "no `{line}` in:\n{text}");
    }
    for command in commands(&root) {
        assert!(!command.get_about().unwrap().to_string().starts_with("Arguments"), "{command}");
        for argument in command.get_arguments().filter(|it| !it.is_hide_set()) {
            assert!(argument.get_help().is_some(), "{command} {}", argument.get_id());
        }
    }
}

#[test]
fn an_option_takes_the_same_values_in_every_command() {
    let shared = [
        ("results", "DIR", "a"),
        ("runs", "DIR", "a"),
        ("output", "FORMAT", "json ndjson text"),
        ("seed", "SEED", "0 7"),
        ("seeds", "SEEDS", "20 5..7"),
        ("jobs", "COUNT", "2 auto"),
        ("times", "COUNT", "3"),
        ("time-limit", "DURATION", "5"),
        ("network-mode", "MODE", "relays"),
        ("fault", "KIND", "partition impair delay kill pause power-loss"),
    ];
    for command in commands(&Arguments::command()) {
        for (name, placeholder, values) in shared {
            let Some(argument) = option(&command, name) else { continue };
            assert_eq!(value_name(argument), placeholder, "{command} --{name}");
            assert!(
                values.split(' ').all(|it| accepts(argument, it)),
                "{command} --{name} {values}"
            );
        }
        for argument in command.get_arguments().filter(|it| value_name(it) == "DURATION") {
            assert!(
                accepts(argument, "5") && accepts(argument, "5s"),
                "{command} {}",
                argument.get_id()
            );
        }
        assert_eq!(
            option(&command, "json").is_some(),
            option(&command, "output").is_some(),
            "{command}"
        );
    }
}

#[test]
fn conveniences_mean_the_same_as_their_options() {
    let parse = |line: &str| {
        format!("{:?}", Arguments::try_parse_from(format!("schism {line}").split(' ')).unwrap())
    };
    for (one, other) in [
        ("sweep --fault delay", "sweep --fault impair"),
        ("sweep -n 3 -r 1,2 -w 2", "sweep --n 3 --r 1,2 --w 2"),
        ("run --plan-only", "run --dry-run"),
        ("matrix --print", "matrix --dry-run"),
        ("run --time-limit 5s", "run --time-limit 5"),
    ] {
        assert_eq!(parse(one), parse(other));
    }
}

#[test]
fn a_cause_is_told_once() {
    let full = || std::io::Error::other("no space");
    let error = anyhow::Error::new(full()).context("write h: no space").context("it stopped");
    assert_eq!(failure_text(&Failure::harness(error)), "error: it stopped: write h: no space");
    let error = anyhow::Error::new(full()).context("failed to write h");
    assert_eq!(failure_text(&Failure::harness(error)), "error: failed to write h: no space");
}

#[test]
fn a_panic_is_a_failure_of_the_harness() {
    assert_eq!(catch_panic(|| panic!("this panic is part of a test")), HARNESS_FAILED);
    assert_eq!(catch_panic(|| 1), 1);
}
