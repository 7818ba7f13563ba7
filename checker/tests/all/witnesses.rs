//! Tests that a violation is shown by the fewest operations that prove it.

use checker::model::ModelName;
use checker::{Anomaly, Checker, History, Keyspace, Linearizability, Options};

/// Returns the only anomaly of these events; each line has a process, a kind, a function and a
/// value.
fn anomaly(model: ModelName, events: &str) -> Anomaly {
    let event = |line: &str| {
        let [process, kind, f, value] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("expected `process kind function value`, found {line}");
        };
        format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}\n")
    };
    let text: String = events.trim().lines().map(event).collect();
    let history = History::read(text.as_bytes(), &Options::default()).unwrap();
    let finding = Linearizability::of(model, Keyspace::all()).check(&history);
    let [anomaly] = &finding.anomalies[..] else { panic!("{finding:#?}") };
    anomaly.clone()
}

/// Returns the lines of the witness, from one, and the name of the anomaly.
fn shown(anomaly: &Anomaly) -> (Vec<usize>, &str) {
    (anomaly.witness.iter().map(checker::Operation::line).collect(), &anomaly.name)
}

#[test]
fn a_count_above_all_that_was_added_is_shown_by_the_read_alone() {
    let found = anomaly(
        ModelName::Counter,
        "0 invoke read nil
         1 invoke add 1
         2 invoke add 2
         3 invoke read nil
         4 invoke read nil
         0 ok read 1
         3 ok read 2
         4 ok read 500
         1 ok add 1
         2 ok add 2",
    );
    assert_eq!(shown(&found), (vec![5], "counter above its adds"));
    assert!(found.because.contains("at most 3"), "{}", found.because);
}

#[test]
fn a_count_before_any_add_is_shown_by_the_read_alone() {
    let found = anomaly(ModelName::Counter, "7 invoke read nil\n7 ok read 4");
    assert_eq!(shown(&found), (vec![1], "counter above its adds"));
}

#[test]
fn a_count_of_one_add_too_many_is_shown_by_the_read_alone() {
    let found = anomaly(
        ModelName::Counter,
        "0 invoke add 20
         0 ok add 20
         1 invoke add 30
         2 invoke read nil
         1 fail add 30
         2 ok read 50
         0 invoke read nil
         0 ok read 20",
    );
    assert_eq!(shown(&found), (vec![4], "counter above its adds"));
}

#[test]
fn a_count_below_its_adds_is_shown_by_as_few_of_them_as_exceed_it() {
    let found = anomaly(
        ModelName::Counter,
        "0 invoke add 1
         0 ok add 1
         0 invoke add 8
         0 ok add 8
         0 invoke add 2
         0 ok add 2
         1 invoke read nil
         1 ok read 3",
    );
    assert_eq!(shown(&found), (vec![3, 7], "counter below its adds"));
}

#[test]
fn a_count_below_adds_of_either_sign_is_shown_with_all_of_them() {
    let found = anomaly(
        ModelName::Counter,
        "0 invoke add 9
         0 ok add 9
         0 invoke add -2
         0 ok add -2
         1 invoke read nil
         1 ok read 6",
    );
    assert_eq!(shown(&found), (vec![1, 3, 5], "counter below its adds"));
}

#[test]
fn a_job_that_leaves_too_late_is_out_of_order_and_not_lost() {
    let events = "0 invoke enqueue 11
         0 ok enqueue 11
         0 invoke enqueue 12
         0 ok enqueue 12
         1 invoke dequeue nil
         1 ok dequeue 12";
    let lost = anomaly(ModelName::FifoQueue, events);
    assert_eq!(shown(&lost), (vec![1, 3, 5], "lost element"));
    let late = format!("{events}\n1 invoke dequeue nil\n1 ok dequeue 11");
    assert_eq!(shown(&anomaly(ModelName::FifoQueue, &late)), (vec![1, 3, 5], "reordered dequeue"));
}

#[test]
fn a_job_that_leaves_twice_is_shown_by_its_own_operations() {
    let found = anomaly(
        ModelName::UnorderedQueue,
        "0 invoke enqueue 1
         0 ok enqueue 1
         0 invoke enqueue 2
         0 ok enqueue 2
         1 invoke dequeue nil
         1 ok dequeue 2
         1 invoke dequeue nil
         1 ok dequeue 1
         2 invoke drain nil
         2 ok drain [2]",
    );
    assert_eq!(shown(&found), (vec![3, 5, 9], "double dequeue"));
}

#[test]
fn a_job_that_a_drain_misses_is_shown_with_the_drain() {
    let found = anomaly(
        ModelName::UnorderedQueue,
        "0 invoke enqueue 1
         0 ok enqueue 1
         0 invoke enqueue 2
         0 ok enqueue 2
         2 invoke drain nil
         2 ok drain [1]",
    );
    assert_eq!(shown(&found), (vec![3, 5], "lost element"));
}

#[test]
fn a_job_that_an_empty_dequeue_misses_needs_its_later_dequeue_only_after_a_timeout() {
    let events = "0 invoke enqueue 1
         0 ok enqueue 1
         1 invoke dequeue nil
         1 ok dequeue nil
         1 invoke dequeue nil
         1 ok dequeue 1";
    let timeout = "2 invoke dequeue nil\n2 info dequeue nil";
    for model in [ModelName::UnorderedQueue, ModelName::FifoQueue] {
        let found = anomaly(model, &format!("{events}\n{timeout}"));
        assert_eq!(shown(&found), (vec![1, 3], "lost element"));
        assert!(found.because.contains("until Q1 ends"), "{}", found.because);
        // Only the later dequeue shows that the one that timed out did not take the job.
        let found = anomaly(model, &format!("{timeout}\n{events}"));
        assert_eq!(shown(&found), (vec![3, 5, 7], "lost element"));
    }
}
