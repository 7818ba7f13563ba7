//! Tests histories whose writes repeat values: small ones against the oracle, and large ones by certificates.

use checker::{
    Budget, Checker, ClientOrder, Event, History, Isolation, Keyspace, Kind, Level, Operation,
    Options, Transactions, Value, Verdict,
};
use test_size::{quick_or_full, sample};

use super::certificates::{invalid, verified};
use super::database::{Data, Plan, event};
use super::random::{is_answered, shown, small_events, steps_mut};
use super::weak_levels::{certified, partial_views};
use super::{events, history, judge, level, oracle};
use crate::simulator::{CausalStore, Workload};

/// Maps all values to `1..=values` and drops version numbers. That keeps every execution.
fn folded(mut events: Vec<Event>, values: i64) -> History {
    let fold = |value: i64| 1 + (value * 7_919 % 10_007) % values;
    for step in events.iter_mut().flat_map(steps_mut) {
        step.truncate(3);
        step[2] = match (&step[2], step[2].elements()) {
            (Value::Int(value), _) => Value::Int(fold(*value)),
            (Value::Nil, _) => Value::Nil,
            (_, elements) => Value::Set(elements.unwrap().iter().copied().map(fold).collect()),
        };
    }
    History::from_events(events).unwrap()
}

/// Returns a history of up to five transactions with repeated values, and whether its keys are lists.
fn small(seed: u64) -> (History, bool) {
    let values = 2 + i64::from(seed % 7 < 2);
    match seed % 4 {
        0 => partial_views(seed, true),
        1 => {
            let (history, has_lists) = partial_views(seed, false);
            (folded(history.events().to_vec(), values), has_lists)
        }
        _ => {
            let (events, has_lists) = small_events(seed);
            (folded(events, values), has_lists)
        }
    }
}

/// Whether an acknowledged read shows a value that two writes of its key have.
fn has_ambiguous_read(history: &History) -> bool {
    let steps = |kind| {
        let events = history.events().iter().filter(|event| event.kind == kind).cloned();
        events
            .flat_map(|mut it| steps_mut(&mut it).map(|it| it.clone()).collect::<Vec<_>>())
            .collect::<Vec<_>>()
    };
    let (is_read, asked) =
        (|step: &[Value]| step[0].to_string().contains('r'), steps(Kind::Invoke));
    steps(Kind::Ok).iter().filter(|step| is_read(step)).any(|read| {
        let values =
            read[2].elements().map_or_else(|| Vec::from_iter(read[2].number()), <[i64]>::to_vec);
        values.into_iter().any(|value| {
            let is_source =
                |it: &&Vec<Value>| !is_read(it) && it[1..] == [read[1].clone(), Value::Int(value)];
            asked.iter().filter(is_source).count() > 1
        })
    })
}

/// Asserts that the verifier accepts each counterexample that needs a choice of reads-from.
fn assert_counterexamples(
    history: &History,
    wanted: Level,
    anomalies: &[checker::Anomaly],
    seed: u64,
) {
    for anomaly in anomalies.iter().filter(|it| it.because.contains("Every choice")) {
        let lines: Vec<usize> = anomaly.witness.iter().map(Operation::line).collect();
        let proved = verified(history, wanted, invalid(&lines));
        assert_eq!(
            proved,
            Ok(Verdict::Invalid),
            "seed {seed}\n{}\n{}",
            shown(history),
            anomaly.because
        );
    }
}

/// `SCHISM_TEST_SEEDS` sets the number of histories, and `SCHISM_SEED` the first.
#[test]
fn small_histories_get_the_verdicts_of_the_oracle() {
    let seeds = std::env::var("SCHISM_TEST_SEEDS").map_or(6_000, |it| it.parse().unwrap());
    let first = std::env::var("SCHISM_SEED").map_or(0, |it| it.parse().unwrap());
    let (mut total, mut ambiguous) = (0, [0; 3]);
    for seed in sample(first..first + seeds) {
        let (history, has_lists) = small(seed);
        if !is_answered(&history) {
            continue;
        }
        let wanted = Level::all().nth(seed as usize / 4 % 30).unwrap();
        let (finding, allowed) = (judge(&history, wanted), oracle::allowed(&history, has_lists));
        let context = || format!("seed {seed}, {wanted}\n{}\n{finding:#?}", shown(&history));
        // A list may show elements that were rolled back, unless read committed holds.
        let may_be_dirty = has_lists
            && !allowed[ClientOrder::ALL.len() + 2]
            && !history.operations().iter().all(Operation::is_ok);
        for (own, is_allowed) in finding.levels.iter().zip(allowed.iter().copied()) {
            let expected = if is_allowed { Verdict::Valid } else { Verdict::Invalid };
            let is_uncommitted = own.level.isolation == Isolation::ReadUncommitted;
            let may_be_open = is_uncommitted && has_lists && (may_be_dirty || !allowed[3]);
            assert!(
                own.verdict == expected || may_be_open && own.verdict == Verdict::Unknown,
                "{own:?}, {}",
                context()
            );
        }
        if seed % 5 == 0 && wanted.isolation != Isolation::ReadUncommitted {
            // The verifier tries each order of the appends of one element, and gives up if there are many.
            let appends = history
                .operations()
                .iter()
                .map(|it| it.argument.to_string().matches("append").count());
            if finding.verdict() == Verdict::Valid || appends.sum::<usize>() <= 6 {
                assert_eq!(certified(&history, wanted), finding.verdict(), "{}", context());
                assert_counterexamples(&history, wanted, &finding.anomalies, seed);
            }
            let lines: Vec<usize> = history.operations().iter().map(Operation::line).collect();
            let is_refuted = verified(&history, wanted, invalid(&lines)).is_ok();
            assert!(!is_refuted || finding.verdict() == Verdict::Invalid, "{}", context());
        }
        total += 1;
        ambiguous[finding.verdict() as usize] += usize::from(has_ambiguous_read(&history));
    }
    println!("{total} histories; with ambiguous reads, by verdict: {ambiguous:?}");
    for verdict in [Verdict::Valid, Verdict::Invalid] {
        assert!(ambiguous[verdict as usize] > total / 30, "{ambiguous:?} of {total}");
    }
}

#[test]
fn a_serial_history_with_a_repeated_value_is_valid_at_every_level() {
    let text = "w(1,1,0,1)\nr(0,2,0,2)\nw(0,2,1,3)\nw(0,2,2,0)\nr(1,0,2,0)\n";
    let plume = History::read(text.as_bytes(), &Options::default()).unwrap();
    for level in Level::all().filter(|level| level.order != ClientOrder::RealTime) {
        assert_eq!(certified(&plume, level), Verdict::Valid, "{level}");
    }
}

#[test]
fn repeated_elements_and_deletes_are_decided() {
    let verdict = |transactions| certified(&history(transactions), Level::STRICT_SERIALIZABLE);
    assert_eq!(verdict(&["ax1", "ax1", "rx11"]), Verdict::Valid);
    assert_eq!(verdict(&["ax1", "ax1", "rx111"]), Verdict::Invalid);
    assert_eq!(verdict(&["ax2", "ax2", "ax1 rx12"]), Verdict::Invalid);
    assert_eq!(verdict(&["wx1", "wx", "|", "gx", "|", "gx1"]), Verdict::Invalid);
}

#[test]
fn an_element_that_a_failed_transaction_also_appended_is_no_duplicate() {
    let retried = history(&["fail ax1", "ax1", "rx11"]);
    assert_eq!(judge(&retried, level("read-uncommitted")).verdict(), Verdict::Unknown);
    assert!(verified(&retried, level("read-uncommitted"), invalid(&[1, 2, 3])).is_err());
    assert_eq!(certified(&retried, level("read-committed")), Verdict::Invalid);
}

#[test]
fn a_counterexample_has_only_the_writes_that_real_time_leaves() {
    let (before, after) = (["wx1", "|", "wx2", "|"], ["|", "wx1"]);
    let all = [&before[..], &["wx1 wy1", "wx1 wz1", "gx1 gy gz"], &after].concat();
    let history = history(&all);
    assert_eq!(certified(&history, Level::STRICT_SERIALIZABLE), Verdict::Invalid);
    let anomalies = judge(&history, Level::STRICT_SERIALIZABLE).anomalies;
    assert_eq!(anomalies[0].witness.len(), 3, "{}", anomalies[0].because);
    assert_eq!(certified(&history, level("serializable")), Verdict::Valid);
}

/// Checks with a budget that leaves only the steps for each transaction.
fn check_briefly(history: &History, level: Level) -> Verdict {
    let budget = Budget { configurations: 0, ..Budget::default() };
    Transactions::new(Keyspace::all(), level).within(budget).check(history).verdict()
}

#[test]
fn a_database_with_few_values_is_proved_to_keep_its_level() {
    let isolations = [Isolation::ReadCommitted, Isolation::Snapshot, Isolation::Serializable];
    let all = [Data::Lists, Data::Registers].map(|data| isolations.map(|it| (data, it))).concat();
    for (data, isolation) in all.into_iter().step_by(quick_or_full(5, 1)) {
        let transactions = quick_or_full(320, 3_000);
        let plan =
            Plan { data, isolation, transactions, clients: 10, crashed: 20, ..Plan::default() };
        let (history, own) =
            (folded(events(plan), 5), Level { isolation, order: ClientOrder::RealTime });
        assert_eq!(check_briefly(&history, own), Verdict::Valid, "{plan:?}");
        assert_eq!(certified(&history, own), Verdict::Valid, "{plan:?}");
    }
}

#[test]
fn five_hundred_clients_with_timeouts_on_one_register_are_decided() {
    let (transactions, steps) = (quick_or_full(700, 5_000), (1, 4));
    let plan = Plan {
        data: Data::Registers,
        transactions,
        steps,
        clients: 500,
        keys: 1,
        ..Plan::default()
    };
    let events = events(Plan { writes_per_key: i64::MAX, crashed: 200, ..plan });
    for history in [folded(events.clone(), 5), History::from_events(events).unwrap()] {
        assert_eq!(check_briefly(&history, Level::STRICT_SERIALIZABLE), Verdict::Valid);
    }
}

#[test]
fn a_write_skew_on_repeated_values_is_found_among_many_transactions() {
    let plan = Plan { data: Data::Registers, transactions: 400, clients: 5, ..Plan::default() };
    let mut all = events(plan);
    let step =
        |name: &str, key, value| vec![Value::Text(name.into()), Value::Int(key), Value::Int(value)];
    let reset = vec![step("w", -1, 1), step("w", -2, 1)];
    let skew = [[step("r", -1, 1), step("w", -2, 2)], [step("r", -2, 1), step("w", -1, 2)]];
    let time = all[400].time;
    let rounds = [vec![reset.clone(), reset], skew.map(Vec::from).to_vec()];
    let added = rounds.iter().flat_map(|round| [Kind::Invoke, Kind::Ok].map(|kind| (round, kind)));
    let added = added.flat_map(|(round, kind)| {
        (1_000_000..)
            .zip(round)
            .map(move |(process, steps)| event(time, process, kind, steps.clone()))
    });
    all.splice(400..400, added);
    let history = folded(all, 5);
    let finding = judge(&history, Level::STRICT_SERIALIZABLE);
    assert_eq!(finding.anomalies.iter().map(|it| it.witness.len()).collect::<Vec<_>>(), [4]);
    assert_eq!(certified(&history, Level::STRICT_SERIALIZABLE), Verdict::Invalid);
    assert_eq!(certified(&history, level("strong-snapshot-isolation")), Verdict::Valid);
}

#[test]
fn a_causal_store_with_repeated_values_is_certified() {
    let operations = quick_or_full(400, 3_000);
    let events =
        Workload { seed: 1, operations, clients: 20, timeouts: 0.02 }.run(CausalStore::new(20));
    assert_eq!(certified(&folded(events, 100), level("causal")), Verdict::Valid);
}
