//! Tests of overwrites, mixed with records that are joined.

use proptest::prelude::*;

use super::*;
use crate::replication::version::test_records::register;

const KEYS: [&str; 3] = ["a", "b", "c"];

/// Begins to write `value` to these keys; `None` if it was refused.
fn overwrite(
    replica: &Replica,
    keys: &[&str],
    value: &str,
    sequence: u64,
) -> Option<WriteReceiver> {
    let placement = replica.placement.now();
    let spots = keys.iter().map(|key| {
        let spot = placement.locate(key.as_bytes());
        (spot, layout::place(&spot.home.keyspace, spot.token, key.as_bytes()))
    });
    let spots: Vec<(KeyLocation<'_>, Place)> = spots.collect();
    let writes =
        spots.iter().zip(sequence..).map(|((KeyLocation { home, token }, place), sequence)| {
            let nonce = Nonce { epoch: 1, sequence };
            Overwrite { home, token: *token, place, value: value.as_bytes(), nonce }
        });
    let writes: Vec<Overwrite<'_>> = writes.collect();
    replica.begin_overwrites(&writes, 1000)
}

fn held(replica: &Replica, key: &str) -> Option<Record> {
    replica.get(&replica.placement.home(key.as_bytes()), key.as_bytes()).unwrap()
}

#[test]
fn a_register_counts_above_what_flies_and_is_read_once_it_is_durable() {
    let engine = Arc::new(Slow::default());
    let replica = open_with(&engine, "policy: register").unwrap();
    let mut first = overwrite(&replica, &KEYS, "first", 1).expect("begun");
    let mut second = overwrite(&replica, &["b"], "second", 4).expect("begun");
    assert_eq!(held(&replica, "b"), None, "nothing is durable yet");
    assert!(first.try_recv().is_err() && second.try_recv().is_err(), "no write may complete yet");
    engine.sync();
    assert!(matches!((first.try_recv(), second.try_recv()), (Ok(Ok(())), Ok(Ok(())))));
    assert_eq!(held(&replica, "a"), Some(register(1, "n1", 1, Some("first"))));
    assert_eq!(held(&replica, "b").unwrap().tag().unwrap().counter, 2);
    assert_eq!(replica.live_keys(), 3);
    assert!(replica.shared.stripes.iter().all(|stripe| stripe.lock().unwrap().is_empty()));
}

#[test]
fn a_register_counts_above_what_was_forgotten() {
    let engine = Arc::new(Slow::default());
    let replica = open_with(&engine, "policy: register").unwrap();
    replica.raise_floor(7);
    overwrite(&replica, &["a"], "new", 1).expect("begun");
    engine.sync();
    assert_eq!(held(&replica, "a").unwrap().tag().unwrap().counter, 8);
}

#[test]
fn where_a_record_is_of_another_kind_or_the_engine_takes_none_nothing_is_begun() {
    let engine = Arc::new(Slow::default());
    let replica = open_with(&engine, "policy: register").unwrap();
    let odd = Encoded::of(lww(1, "n1", 1, Some("odd")));
    engine.map.lock().unwrap().insert(layout::data("default", b"b"), odd.bytes().clone());
    assert!(overwrite(&replica, &KEYS, "new", 1).is_none());
    assert_eq!(engine.waiting.lock().unwrap().len(), 0);
    engine.is_broken.store(true, Ordering::Relaxed);
    assert!(overwrite(&replica, &["a"], "new", 1).is_none());
    assert_eq!(held(&replica, "a"), None);
    assert!(replica.shared.stripes.iter().all(|stripe| stripe.lock().unwrap().is_empty()));
}

#[derive(Clone, Debug)]
enum Step {
    /// Overwrites the keys whose bits are set.
    Overwrite(u8),
    /// Joins a record with this time, a tombstone or a value.
    Join(usize, u64, bool),
    Sync,
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (1..8_u8).prop_map(Step::Overwrite),
        (0..3_usize, 1..2000_u64, any::<bool>()).prop_map(|(k, t, v)| Step::Join(k, t, v)),
        Just(Step::Sync),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// An overwrite wins over the stored record, other records are joined with it, and trees and
    /// counters are those that a restart computes.
    #[test]
    fn what_is_held_is_the_join_of_all_that_was_written(steps in prop::collection::vec(any_step(), 1..40)) {
        let engine = Arc::new(Slow::default());
        let replica = open_with(&engine, "policy: lww").unwrap();
        let mut model: BTreeMap<&str, Record> = BTreeMap::new();
        for (step, sequence) in steps.into_iter().zip((1..).step_by(10)) {
            match step {
                Step::Overwrite(bits) => {
                    let keys = KEYS.iter().enumerate().filter(|(place, _)| bits >> place & 1 == 1);
                    let keys: Vec<&str> = keys.map(|(_, key)| *key).collect();
                    prop_assert!(overwrite(&replica, &keys, "new", sequence).is_some());
                    for (key, sequence) in keys.into_iter().zip(sequence..) {
                        let time = match model.get(key) {
                            Some(Record::Lww { stamp, .. }) => 1000.max(stamp.wall_micros + 1),
                            _ => 1000,
                        };
                        model.insert(key, lww(time, "n1", sequence, Some("new")));
                    }
                }
                Step::Join(key, time, has_value) => {
                    let (key, value) = (KEYS[key], has_value.then_some("joined"));
                    let record = lww(time, "n2", sequence, value);
                    let home = replica.placement.home(key.as_bytes());
                    replica.begin_join(&home, &Bytes::from(key), Encoded::of(record.clone()), |_| ());
                    let joined = Record::join_held(model.remove(key), Some(record));
                    model.insert(key, joined.unwrap());
                }
                Step::Sync => drop(engine.sync()),
            }
        }
        engine.sync();
        for key in KEYS {
            prop_assert_eq!(held(&replica, key), model.get(key).cloned());
        }
        let again = open_with(&engine, "policy: lww").unwrap();
        let tree = replica.placement.home(b"a").tree;
        prop_assert_eq!(replica.trees().root(tree), again.trees().root(tree));
        let books = |replica: &Replica| (replica.live_keys(), replica.tombstones());
        prop_assert_eq!(books(&replica), books(&again));
    }
}
