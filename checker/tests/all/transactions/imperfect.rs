//! Tests histories that were not made for the checker: computed and repeated values, unknown initial
//! values, and other operations beside transactions.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::certificate::{Claim, verify};
use checker::{CheckSettings, History, Level, Operation, Options, Property, Reason};

use super::certificates::invalid;
use super::{history, level};

/// Returns the verdict of `schism check` without options, and asserts that certificates prove no other.
fn verdict(history: &History) -> Verdict {
    let promise = Property::Isolation(Level::STRICT_SERIALIZABLE);
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let verdict = promise.checker(&terms).check(history).verdict();
    let mut certificate = promise.certificate(history, &terms).unwrap();
    assert_eq!(verify(history, &certificate), Ok(verdict), "{certificate:?}");
    let lines: Vec<usize> = history.operations().iter().map(Operation::line).collect();
    for subset in (0..1 << lines.len()).filter(|_| verdict != Invalid) {
        let witness =
            lines.iter().enumerate().filter(|(at, _)| subset >> at & 1 == 1).map(|it| *it.1);
        certificate.keys[0].claim = invalid(&witness.collect::<Vec<_>>());
        assert!(verify(history, &certificate).is_err(), "{certificate:?}");
    }
    certificate.keys[0].claim = Claim::Valid { order: lines };
    assert!(verdict == Valid || verify(history, &certificate).is_err());
    verdict
}

/// Builds a sequential history. An operation is the steps of a transaction, or its fields in EDN, and
/// may go on with `=> TYPE VALUE` for its completion.
fn sequential(operations: &[&str]) -> History {
    let events = operations.iter().enumerate().map(|(process, operation)| {
        let (asked, end) = operation.split_once(" => ").unwrap_or((operation, "ok "));
        let (fields, argument) = asked.split_once(" :value ").unwrap_or((":f :txn", asked));
        let (kind, reply) = end.split_once(' ').unwrap();
        let event =
            |kind, value| format!("{{:process {process} :type :{kind} {fields} :value {value}}}\n");
        event("invoke", argument) + &event(kind, if reply.is_empty() { argument } else { reply })
    });
    History::read(events.collect::<String>().as_bytes(), &Options::default()).unwrap()
}

fn assert_verdicts(build: fn(&[&str]) -> History, cases: &[(Verdict, &[&str])]) {
    for (expected, operations) in cases {
        assert_eq!(verdict(&build(operations)), *expected, "{operations:?}");
    }
}

#[test]
#[rustfmt::skip]
fn a_computed_write_without_an_answer_may_explain_later_reads() {
    let first = "[[:w :x nil]] => ok [[:w :x 1]]";
    assert_verdicts(sequential, &[
        (Valid, &[first, "[[:w :x nil]] => info [[:w :x 2]]", "[[:r :x 2]]"]),
        (Invalid, &[first, "[[:w :x nil]] => fail [[:w :x 2]]", "[[:r :x 2]]"]),
        (Unknown, &[first, "[[:w :x nil]] => info nil", "[[:r :x 2]]"]),
        (Unknown, &[first, "[[:w :x 2]]", "[[:w :x nil]] => info ", "[[:r :x 1]]"]),
        (Invalid, &[first, "[[:w :x 2]]", "[[:r :x 1]]", "[[:w :x nil]] => info "]),
        (Unknown, &["[[:w :x :next]] => ok [[:w :x 1]]", "[[:w :x :next]] => info ", "[[:r :x 2]]"]),
        (Unknown, &["[[:r :x nil]] => ok [[:r :x nil] [:w :x 1]]", "[[:r :x nil]] => info ", "[[:r :x 2]]"]),
        (Unknown, &["[[:append :x 1]]", "[[:append :x nil]] => info ", "[[:r :x [1 2]]]"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_plain_operation_on_a_key_of_transactions_is_a_transaction() {
    assert_verdicts(sequential, &[
        (Valid, &["[[:w :x 1]]", ":f :write :key \"x\" :value 2", "[[:r :x 2]]"]),
        (Invalid, &["[[:w 7 1]]", ":f :write :key \"7\" :value 2", "[[:r 7 1]]"]),
        (Valid, &["[[:w :x 1]]", ":f :cas :key \"x\" :value [1 2]", "[[:r :x 2]]"]),
        (Valid, &["[[:w :x 1]]", ":f :delete :key \"x\" :value nil", "[[:r :x nil]]"]),
        (Valid, &["[[:append :x 1]]", ":f :append :key \"x\" :value 2", "[[:r :x [1 2]]]"]),
        (Invalid, &["[[:w :x 1]]", ":f :read :key \"x\" :value nil"]),
        (Unknown, &["[[:w :x 1]]", ":f :read :key \"y\" :value 5"]),
        (Unknown, &["[[:w :x 1]]", ":f :incr :key \"x\" :value 1", "[[:r :x 2]]"]),
        (Unknown, &["[[:w :x 1]]", ":f :write :key \"t:x\" :value 2", "[[:r :x 2]]"]),
        (Unknown, &["[[:w :x 1]]", ":f :write :value [:x 2]", "[[:r :x 2]]"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_unknown_operation_hides_only_the_reads_that_it_may_explain() {
    let (other, write, skewed) = (":f :init :value nil", "[[:w :x 1] [:w :y 1]]", "[[:r :x 1] [:r :y nil]]");
    assert_verdicts(sequential, &[
        (Invalid, &[other, write, skewed]),
        (Invalid, &[write, skewed, other]),
        (Invalid, &["[[:w :z 1]]", other, write, skewed, other]),
        (Invalid, &[other, write, "[[:r :x 1] [:r :y 10]]"]),
        (Unknown, &[write, other, skewed]),
        (Unknown, &[other, write, other, skewed]),
        (Unknown, &[":f :init :value nil => info ", write, skewed]),
        (Unknown, &[other, "[[:r :x 10]]", write]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_value_that_is_written_later_may_be_the_initial_one() {
    assert_verdicts(history, &[
        (Unknown, &["gx5", "|", "wx1", "|", "wx5", "|", "gx5"]),
        (Unknown, &["gx5 wx5"]),
        (Unknown, &["gx5", "|", "fail wx5"]),
        (Unknown, &["wx0 wy1", "gx0 gy"]),
        (Invalid, &["gx5", "|", "wx1", "|", "gx5", "|", "wx5"]),
        (Invalid, &["gx", "|", "gx5", "|", "wx5"]),
    ]);
    let began_empty = history(&["gx5", "|", "wx5"]);
    let certificate = Property::Isolation(Level::STRICT_SERIALIZABLE).certificate(&began_empty, &CheckSettings::default());
    assert_eq!(verify(&began_empty, &certificate.unwrap()), Ok(Invalid));
}

#[test]
#[rustfmt::skip]
fn a_discarded_value_may_be_the_initial_one_until_a_write_is_acknowledged() {
    assert_verdicts(history, &[
        (Unknown, &["fail wx1", "|", "gx1"]),
        (Unknown, &["fail wx1", "|", "gx1", "|", "wx1"]),
        (Unknown, &["fail wx1", "|", "gx1 gy", "|", "wx2", "|", "gx2"]),
        (Unknown, &["wx1 wx2", "gx1"]),
        (Invalid, &["fail wx1", "|", "gx1", "|", "wx2", "|", "gx1"]),
    ]);
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let check = |name, transactions| Property::Isolation(level(name)).checker(&terms).check(&history(transactions));
    assert_eq!(check("read-committed", &["fail wx1", "|", "gx1"]).reasons(), [Reason::InitialValue]);
    assert_eq!(check("read-uncommitted", &["fail wx1", "|", "gx1"]).verdict(), Valid);
    let aborted_reads: [&[&str]; 5] = [
        &["wx2", "|", "fail wx1", "|", "gx1"],
        &["gx", "|", "fail wx1", "|", "gx1"],
        &["fail wx1", "fail wx2", "|", "gx1", "gx2"],
        &["fail wx1", "wy2", "|", "gx1", "fail wy3", "|", "gy3"],
        &["gy7", "wx2", "|", "fail wx1", "|", "gx1"],
    ];
    for transactions in aborted_reads {
        let names: Vec<_> = check("read-committed", transactions).anomalies.into_iter().map(|it| it.name).collect();
        assert_eq!(names, ["G1a (aborted read)"], "{transactions:?}");
    }
}

#[test]
#[rustfmt::skip]
fn repeated_values_and_deletes_are_checked_where_the_version_is_clear() {
    assert_verdicts(history, &[
        (Invalid, &["wx5", "|", "gx5 wx6", "gx5 wx6", "|", "gx6"]),
        (Invalid, &["rx ax6", "rx ax6", "|", "rx66"]),
        (Invalid, &["wx1", "|", "wx", "|", "gx1"]),
        (Invalid, &["wx1", "|", "wx", "|", "wx2", "|", "gx"]),
        (Invalid, &["wx1@1", "wx1@2 wy1@2", "gx1@1 gy1@2"]),
        (Valid, &["wx1@1", "wx1@2 wy1@2", "gx1@2 gy1@2"]),
        (Valid, &["gx wx1", "|", "wx", "|", "gx wx1", "|", "gx1"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn an_unknown_write_may_have_written_a_value_that_others_write_too() {
    let init = ":f :init :value nil";
    assert_verdicts(sequential, &[
        (Unknown, &["[[:w :z nil]]", "[[:w :x 1]]", "[[:r :x 1]]", "[[:w :x nil]] => info ", "[[:r :x 2]]"]),
        (Unknown, &["[[:w :x [1]]]", "[[:r :x [1]]]", "[[:append :x 1]]", "[[:r :x [1 1]]]"]),
        (Invalid, &[init, "[[:r :x []]]", "[[:append :x 1]]", "[[:r :x [1 1]]]"]),
        (Unknown, &[init, "[[:w :x 5]] => fail ", "[[:r :x 5] [:w :x 6]]"]),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_late_read_of_a_discarded_value_may_be_stale_if_that_write_cannot_explain_every_read() {
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let serializable = Property::Isolation(level("serializable")).checker(&terms);
    let cases: [&[&str]; 4] = [
        &["wx2", "|", "gx1", "|", "fail wx1"],
        &["wx2", "|", "gx1", "|", "wx1 wx3"],
        &["gy1", "wx2", "|", "fail wx1", "|", "gx1"],
        &["gy1", "wx1 wx2", "|", "gx1", "|", "wy1"],
    ];
    for history in cases.map(history) {
        assert_eq!(serializable.check(&history).reasons(), [Reason::InitialValue], "{history:?}");
        assert_eq!((serializable.check(&history).verdict(), verdict(&history)), (Unknown, Invalid));
    }
}

#[test]
fn a_late_read_of_zero_may_see_the_initial_state_if_real_time_does_not_count() {
    let history = history(&["wx1", "|", "gx1 wx0 wx2", "|", "gx0"]);
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let serializable = Property::Isolation(checker::Isolation::Serializable.into());
    assert_eq!(serializable.checker(&terms).check(&history).verdict(), Unknown);
    assert_eq!(verdict(&history), Invalid);
}
