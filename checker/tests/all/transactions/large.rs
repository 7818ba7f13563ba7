//! Tests the checker on histories that are too long for the oracle, from a simulated database.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use checker::certificate::verify;
use checker::{
    Budget, CheckSettings, Checker, ClientOrder, History, Isolation, Keyspace, Kind, Level,
    Property, Transactions, Value, Verdict,
};
use test_size::quick_or_full;

use super::database::{Data, Plan, event};
use super::{events, judge, level};

fn plans() -> impl Iterator<Item = Plan> {
    let kinds = [Data::Lists, Data::Registers, Data::VersionedRegisters];
    let shapes = [(10, 10, 32), (30, 10, 32), (30, 200, 1_000), (5, 2, 1_000)];
    (0..)
        .zip(kinds)
        .flat_map(move |(seed, data)| {
            shapes.map(|(clients, keys, writes_per_key)| {
                let (transactions, steps, aborted) = (3_000, (1, 5), 20);
                Plan {
                    seed,
                    data,
                    transactions,
                    clients,
                    steps,
                    keys,
                    writes_per_key,
                    aborted,
                    ..Plan::default()
                }
            })
        })
        // Every fifth plan has another kind of data and another shape.
        .step_by(quick_or_full(5, 1))
}

#[test]
fn a_database_is_proved_to_keep_its_level_and_found_to_break_the_next() {
    for plan in plans() {
        for pair in Isolation::ALL.windows(2).skip(1).chain([&Isolation::ALL[3..]]) {
            let plan = Plan { isolation: pair[0], ..plan };
            let history = History::from_events(events(plan)).unwrap();
            let own = Level { isolation: pair[0], order: ClientOrder::RealTime };
            let stronger =
                pair.get(1).map(|next| (Level { isolation: *next, ..own }, Verdict::Invalid));
            for (level, expected) in stronger.into_iter().chain([(own, Verdict::Valid)]) {
                let certificate = Property::Isolation(level)
                    .certificate(&history, &CheckSettings::default())
                    .unwrap();
                assert_eq!(
                    verify(&history, &certificate),
                    Ok(expected),
                    "{level} {plan:?} {:?}",
                    certificate.keys[0].claim
                );
            }
        }
    }
}

#[test]
fn stale_reads_break_real_time_and_stay_serializable() {
    for plan in plans() {
        let history = History::from_events(events(Plan { lag: 40, ..plan })).unwrap();
        assert_eq!(judge(&history, level("serializable")).verdict(), Verdict::Valid, "{plan:?}");
        assert_eq!(
            judge(&history, level("strong-snapshot-isolation")).verdict(),
            Verdict::Invalid,
            "{plan:?}"
        );
    }
}

#[test]
fn old_snapshots_among_many_blind_writers_are_serializable() {
    let plan =
        Plan { data: Data::Registers, clients: 60, keys: 30, steps: (1, 4), ..Plan::default() };
    let history =
        History::from_events(events(Plan { writes_per_key: 1_000, lag: 300, ..plan })).unwrap();
    assert_eq!(judge(&history, level("serializable")).verdict(), Verdict::Valid);
}

#[test]
fn a_read_of_half_of_two_blind_writes_is_found_among_thousands() {
    let step =
        |name: &str, key, value| vec![Value::Text(name.into()), Value::Int(key), Value::Int(value)];
    let both = |name, x, y| vec![step(name, -1, x), step(name, -2, y)];
    let mut all = events(Plan { data: Data::Registers, transactions: 3_000, ..Plan::default() });
    let time = all[3_000].time;
    let fractured = [Kind::Invoke, Kind::Ok].into_iter().flat_map(|kind| {
        let transactions = [both("w", 1, 1), both("w", 2, 2), both("r", 1, 2)];
        (1_000_000..)
            .zip(transactions)
            .map(move |(process, steps)| event(time, process, kind, steps))
    });
    all.splice(3_000..3_000, fractured);
    let finding = judge(&History::from_events(all).unwrap(), level("snapshot-isolation"));
    let found: Vec<_> =
        finding.anomalies.iter().map(|it| (it.name.as_str(), it.witness.len())).collect();
    assert_eq!(found, [("no version order", 3)], "{}", finding.summary);
}

#[test]
fn without_time_to_search_lists_are_decided_and_registers_are_not() {
    let budget = Budget { stop: Some(Arc::new(AtomicBool::new(true))), ..Budget::default() };
    let hurried = Transactions::new(Keyspace::all(), Level::STRICT_SERIALIZABLE).within(budget);
    let verdict = |data| {
        hurried
            .check(&History::from_events(events(Plan { data, ..Plan::default() })).unwrap())
            .verdict()
    };
    assert_eq!(
        [verdict(Data::Lists), verdict(Data::Registers)],
        [Verdict::Valid, Verdict::Unknown]
    );
}
