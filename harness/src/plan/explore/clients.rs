//! Draws how the clients of a run behave: how many, how fast, on which keys.

use anyhow::{Result, ensure};
use serde_json::json;
use workloads::{Adds, Promise, TransactionPromise, WorkloadSpec};

use super::Choices;
use crate::plan::suite::{ArrivalProcess, HIGHEST_OPEN, Load, Placement, Rate, Suite};

/// Keys in use at a time, and operations on each. Writers meet on a hot key. A cold one is read long after its last
/// write, from a table, and no later write hides its loss.
const KEYS: [(&str, (u64, u64)); 5] = [
    ("one hot key", (1, 60)),
    ("a few", (6, 60)),
    ("short-lived", (4, 6)),
    ("many", (60, 20)),
    ("cold", (500, 10)),
];
/// Keys that are in use before, during and after a fault. Only the bundled store gets them.
const LONG_LIVED: (&str, (u64, u64)) = ("long-lived", (12, 200));
/// Requests a second of a workload without a rate. Many more would leave no processor for other runs.
const RATE: f64 = 400.0;

/// Refuses a suite with a workload of whose promises none would be checked.
pub(super) fn validate(suite: &Suite) -> Result<()> {
    for load in &suite.workloads {
        let of_keys = |all: &[Promise]| all.iter().all(|it| Promise::OF_ANY.contains(it));
        let of_transactions = |all: &[TransactionPromise]| all.iter().all(|it| it.is_deadline());
        let has_only_deadlines = match &load.workload {
            WorkloadSpec::Register(it) => of_keys(&it.checkers),
            WorkloadSpec::MvRegister(it) => of_keys(&it.checkers),
            WorkloadSpec::Set(it) => of_keys(&it.checkers),
            WorkloadSpec::Append(it) => it.checkers.as_deref().is_some_and(of_transactions),
            WorkloadSpec::RwRegister(it) => it.checkers.as_deref().is_some_and(of_transactions),
            WorkloadSpec::LongFork(it) => it.checkers.as_deref().is_some_and(of_transactions),
            WorkloadSpec::WriteSkew(it) => it.checkers.as_deref().is_some_and(of_transactions),
            WorkloadSpec::Bank(it) => it.checkers.as_deref().is_some_and(of_transactions),
            WorkloadSpec::Pipeline(_) | WorkloadSpec::TestTemplate(_) => continue,
        };
        ensure!(
            !has_only_deadlines,
            "`{}` of {} promises only answers in time, which explorations do not check",
            load.workload.keyspace(),
            suite.suite
        );
    }
    Ok(())
}

/// Varies all workloads of `suite`, within what it promises.
pub(super) fn vary(suite: &mut Suite, choices: &mut Choices) {
    let target = suite.cluster.definition();
    let equivalents = target.as_ref().map_or(&[][..], |it| it.client.equivalents());
    if let Some(target) = suite.cluster.target.as_mut().filter(|_| !equivalents.is_empty()) {
        let named =
            equivalents.iter().map(|it| (json!(it).as_str().unwrap_or_default().to_owned(), it));
        *target = target.with_client(choices.labelled("client", named).clone());
    }
    for load in &mut suite.workloads {
        vary_load(load, target.is_none(), choices);
    }
}

fn vary_load(load: &mut Load, is_bundled: bool, choices: &mut Choices) {
    let keyspace = load.workload.keyspace().to_owned();
    let name = |choice: &str| format!("{choice}#{keyspace}");
    let keys = |choices: &mut Choices| {
        choices.labelled(&name("keys"), KEYS.into_iter().chain(is_bundled.then_some(LONG_LIVED)))
    };
    let reads = |choices: &mut Choices| choices.one_of(&name("share of reads"), [0.1, 0.5, 0.9]);
    let deletes = |choices: &mut Choices| {
        let ratio = choices.one_of(&name("share of deletes"), [0.05, 0.4]);
        (ratio, choices.one_of(&name("lives of a key"), [1, 5]))
    };
    let shape = |choices: &mut Choices| {
        let keys = choices.one_of(&name("keys of transactions"), [2, 8, 40]);
        (keys, choices.one_of(&name("length of transactions"), [2, 4, 10]), reads(choices))
    };
    let mut requests = 1.0;
    match &mut load.workload {
        WorkloadSpec::Register(it) => {
            ((it.keys, it.ops_per_key), it.read_ratio) = (keys(choices), reads(choices));
            // A suite without deletes may have a client that knows none.
            if it.delete_ratio > 0.0 {
                (it.delete_ratio, it.lives) = deletes(choices);
            }
            it.long_values = is_bundled && choices.one_in(&name("long values"), 4);
            drop_deadlines(&mut it.checkers);
        }
        WorkloadSpec::MvRegister(it) => {
            ((it.keys, it.ops_per_key), it.read_ratio) = (keys(choices), reads(choices));
            if it.delete_ratio > 0.0 {
                (it.delete_ratio, it.lives) = deletes(choices);
            }
            drop_deadlines(&mut it.checkers);
        }
        WorkloadSpec::Set(it) => {
            ((it.keys, it.ops_per_key), it.read_ratio) = (keys(choices), reads(choices));
            if is_bundled {
                let adds = [
                    ("after-read", Adds::AfterRead),
                    ("chained", Adds::Chained),
                    ("blind", Adds::Blind),
                ];
                it.adds = choices.labelled(&name("adds"), adds);
            }
            drop_deadlines(&mut it.checkers);
        }
        WorkloadSpec::Pipeline(it) => {
            it.depth = choices.one_of(&name("pipeline depth"), [4, 16, 100]);
            requests = it.depth as f64 / 2.0;
        }
        WorkloadSpec::Append(it) => {
            (it.keys, it.max_length, it.read_ratio) = shape(choices);
            drop_transaction_deadlines(&mut it.checkers);
        }
        WorkloadSpec::RwRegister(it) => {
            (it.keys, it.max_length, it.read_ratio) = shape(choices);
            drop_transaction_deadlines(&mut it.checkers);
        }
        WorkloadSpec::LongFork(it) => {
            it.read_ratio = reads(choices);
            drop_transaction_deadlines(&mut it.checkers);
        }
        WorkloadSpec::WriteSkew(it) => drop_transaction_deadlines(&mut it.checkers),
        WorkloadSpec::Bank(it) => {
            it.accounts = choices.one_of(&name("accounts"), [2, 8, 40]);
            it.read_ratio = reads(choices);
            drop_transaction_deadlines(&mut it.checkers);
        }
        WorkloadSpec::TestTemplate(_) => return,
    }
    // Few clients soon all wait for a node that is cut off. But a search over 40 on one key would not end.
    let is_searched = matches!(&load.workload, WorkloadSpec::Register(it) if it.keys < 10);
    let crowd = (is_bundled && !is_searched).then_some(40);
    load.clients = choices.one_of(&name("clients"), [3, 7, 14].into_iter().chain(crowd));
    let usual = load.rate.as_ref().map_or(RATE / requests, Rate::highest);
    let factor = choices.one_of(&name("factor of the rate"), [0.4, 1.0, 1.0, 4.0]);
    load.rate = Some(Rate::Constant((usual * factor).clamp(1.0, HIGHEST_OPEN)));
    // Operations that are evenly spaced hardly ever overlap.
    load.arrivals = Some(ArrivalProcess::Poisson);
    if is_bundled
        && load.placement == Placement::Any
        && choices.one_in(&name("clients stay with a node"), 2)
    {
        load.placement = Placement::PerNode;
    }
}

/// Removes the promises of answers in time, which hold only under the faults and the load that they were made for.
fn drop_deadlines(promises: &mut Vec<Promise>) {
    promises.retain(|promise| !Promise::OF_ANY.contains(promise));
}

/// Removes the promises of answers in time from those that a workload of transactions names.
fn drop_transaction_deadlines(promises: &mut Option<Vec<TransactionPromise>>) {
    if let Some(promises) = promises {
        promises.retain(|promise| !promise.is_deadline());
    }
}
