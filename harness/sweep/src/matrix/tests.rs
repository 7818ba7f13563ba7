//! Tests how a row and a column are combined, the errors in a table, and the search and output of a matrix.

use std::time::Duration;

use Verdict::{Invalid, Unknown, Valid};
use batch::executor::Executor;
use plan::suite::Suite;

use super::*;
use crate::Table;
use crate::tally::tests::outcome;

const SMALL: &str = "\
properties: { LIN: linearizability, NLW: lost-writes }
table:
  - [ row,  calm, cut ]
  - [ weak, ~,    LIN✗ two sides NLW✓ ]
rows:
  weak:
    about: One answers alone.
    cluster: { nodes: 3, keyspaces: { latest: { policy: lww, n: 3, r: 1, w: 1 } } }
    workloads: [{ workload: { register: { keyspace: latest } }, clients: 6 }]
columns:
  calm:
    about: Nothing is broken.
    phases: { warm-up: 1s, faults: 1s, recovery: 0s, quiesce: 9s }
  cut:
    about: One node is cut off.
    phases: { warm-up: 0s, faults: 2s, recovery: 1s, quiesce: 9s }
    faults: [{ partition: { shapes: [isolate], at: 0s, lasting: 1s } }]
";

fn parse(text: &str) -> Result<Grid> {
    Table::parse("matrix.yaml", text)?.to_predicted_grid()
}

/// Returns the error for the small table with `from` replaced by `to`.
fn complaint(from: &str, to: &str) -> String {
    assert!(SMALL.contains(from), "the table has no `{from}` to replace");
    let text = SMALL.replacen(from, to, 1);
    parse(&text).expect_err("a mistake").to_string()
}

#[test]
fn a_row_and_a_column_make_a_suite_that_can_be_run_by_itself() {
    let matrix = parse(SMALL).expect("valid");
    let [calm, cut] = &matrix.cells[..] else { panic!("{matrix:?}") };
    assert!(calm.predictions.is_empty() && calm.suite.faults.is_empty());
    let text = serde_yaml::to_string(&cut.suite).expect("plain data");
    insta::assert_snapshot!(text, @r"
    suite: weak-cut
    about: One answers alone. One node is cut off.
    found-by: linearizability
    cluster:
      nodes: 3
      sync: always
      timeout: 500ms
      keyspaces:
        latest:
          policy: lww
          n: 3
          r: 1
          w: 1
    workloads:
    - workload:
        register:
          keyspace: latest
          keys: 8
          ops-per-key: 200
          infos-per-key: 10
          read-ratio: 0.5
          delete-ratio: 0.0
          lives: 1
          long-values: false
      clients: 6
      placement: any
      timeout: 1s
    phases:
      warm-up: 0s
      faults: 2s
      recovery: 1s
      quiesce: 9s
    faults:
    - partition:
        shapes:
        - isolate
        at: 0s
        lasting: 1s
    ");
    assert_eq!(Suite::parse("weak-cut.yaml", &text).expect("valid"), cut.suite);
}

#[test]
fn the_embedded_table_is_valid_and_nothing_may_be_found_in_its_sound_rows() {
    let matrix = parse(DEFAULT_TABLE);
    let matrix = matrix.unwrap_or_else(|error| panic!("{error}"));
    for row in ["abd", "read-all", "dots"] {
        let mut cells = matrix.cells.iter().filter(|cell| cell.configuration == row).peekable();
        assert!(cells.peek().is_some(), "there is no row {row}");
        let predictions = cells.flat_map(|cell| &cell.predictions);
        assert!(
            predictions.into_iter().all(Prediction::holds),
            "all properties of {row} must hold"
        );
    }
}

#[test]
fn a_mistake_is_shown_where_its_author_made_it() {
    let complaints = [
        ("r: 1, w: 1", "r: 4, w: 1"),
        ("shapes: [isolate]", "groups: [[n1], [n4]]"),
        ("LIN✗ two sides", "LIN✗"),
        ("[ weak, ~,  ", "[ weak,"),
        ("calm, cut ]", "calm, rain ]"),
    ];
    let complaints = complaints.map(|(from, to)| complaint(from, to));
    insta::assert_snapshot!(complaints.join("\n\n"), @r"
    error: rows.weak.cluster.keyspaces.latest.r: r must be from 1 to n (3), not 4
     --> matrix.yaml:8:71
      |
    8 |     cluster: { nodes: 3, keyspaces: { latest: { policy: lww, n: 3, r: 4, w: 1 } } }
      |                                                                       ^

    error: columns.cut.faults[0].partition.groups[1][0]: there is no node `n4`
      --> matrix.yaml:17:45
       |
    17 |     faults: [{ partition: { groups: [[n1], [n4]], at: 0s, lasting: 1s } }]
       |                                             ^^
       |
       = help: use n1, n2, n3, role:NAME, leader, follower, followers, others or all

    error: table[1][2]: gives no reason why LIN is violated
     --> matrix.yaml:4:19
      |
    4 |   - [ weak, ~,    LIN✗ NLW✓ ]
      |                   ^^^^

    error: table[1]: has 2 cells, but the header has 3
     --> matrix.yaml:4:5
      |
    4 |   - [ weak,  LIN✗ two sides NLW✓ ]
      |     ^

    error: table[0][2]: `rain` is not among the columns
     --> matrix.yaml:3:19
      |
    3 |   - [ row,  calm, rain ]
      |                   ^^^^
      |
      = help: there are: calm, cut
    ");
}

#[test]
fn a_row_sets_the_timeouts_of_its_cells() {
    let grid =
        parse(&SMALL.replace("about: One answers alone.", "timeouts: { setup: 1m }")).unwrap();
    assert_eq!(grid.cells[1].suite.timeouts.setup, Some(Duration::from_mins(1)));
}

/// Returns the small table with these predictions in its second cell.
fn predicting(predictions: &str) -> Grid {
    parse(&SMALL.replace("LIN✗ two sides NLW✓", predictions)).unwrap()
}

#[test]
fn a_violation_is_searched_until_the_timeout_and_a_property_that_holds_gets_every_seed() {
    let search = SeedSearch {
        seeds: "2".parse().unwrap(),
        timeout: Duration::from_secs(12),
        runs_dir: "runs".into(),
        executor: Executor::default(),
    };
    for (prediction, verdict, faults, expected) in [
        ("LIN✗ sides", Invalid, Valid, (1, Valid)),
        ("LIN✗ sides", Valid, Valid, (3, Invalid)),
        ("LIN✓", Valid, Valid, (2, Valid)),
        ("LIN✓", Invalid, Valid, (1, Invalid)),
        ("LIN✓", Valid, Unknown, (2, Unknown)),
    ] {
        let grid = predicting(prediction);
        let mut tally = CellTally::new(&grid.cells[1]);
        while let Some(run) = tally.next_run(&search) {
            tally.add(run.seed, &outcome(&[("linearizability", verdict), ("faults", faults)]));
        }
        assert_eq!((tally.run_count(), tally.agreement()), expected, "{prediction}, {verdict}");
    }
}

#[test]
fn a_run_that_finds_a_violation_is_never_inconclusive() {
    let grid = predicting("LIN✓");
    let mut tally = CellTally::new(&grid.cells[1]);
    for (seed, verdict, faults) in [(1, Valid, Unknown), (2, Valid, Valid), (3, Invalid, Unknown)] {
        tally.add(seed, &outcome(&[("linearizability", verdict), ("faults", faults)]));
    }
    let expected = "weak, cut: NOT AS PREDICTED, 3 runs of which 1 had no verdict in 12.0s";
    assert_eq!(text::progress_line(&tally), expected);
}

#[test]
fn results_that_differ_from_their_prediction_stand_out() {
    let table = "
properties: { LIN: linearizability, NLW: lost-writes }
table:
  - [row, none, partition, wipe]
  - [lww, ~, LIN✗ inversion NLW✓, LIN✗ inversion NLW✓]
  - [abd, ✓, ✓, NLW✓]
  - [weak, ~, NLW✓, NLW✓]
rows:
  lww: &row
    cluster: { nodes: 1, keyspaces: { register: { policy: lww, n: 1, r: 1, w: 1 } } }
    workloads: [{ workload: { register: {} }, clients: 1 }]
  abd: *row
  weak: *row
columns:
  none: &column { phases: { warm-up: 1s, faults: 1s, recovery: 0s, quiesce: 9s } }
  partition: *column
  wipe: *column
";
    let grid = parse(table).unwrap();
    let tally = |number: usize, findings: &[_]| {
        let mut tally = CellTally::new(&grid.cells[number]);
        tally.add(7, &outcome(findings));
        (number, tally)
    };
    let tallies = BTreeMap::from([
        tally(1, &[("linearizability", Invalid), ("lost-writes", Valid)]),
        tally(2, &[("linearizability", Valid), ("lost-writes", Invalid)]),
        tally(3, &[("linearizability", Valid)]),
        tally(4, &[("linearizability", Invalid)]),
        tally(5, &[("lost-writes", Valid), ("evidence", Unknown)]),
    ]);
    insta::assert_snapshot!(render(&grid, &tallies), @r"
    row  none  partition  wipe
    lww  ~     LIN✗ NLW✓  !!LIN✓ !!NLW✗
    abd  ✓     !!✗        NLW?

    ✓ held, ✗ violated, ? unknown, ~ no prediction, · not run; !! not as predicted

    !! lww, wipe: LIN was predicted to be violated (inversion), but held in 1 run
    !! lww, wipe: NLW was predicted to hold, but lost-writes found a violation with seed 7
    !! abd, partition: every property was predicted to hold, but linearizability found a violation with seed 7
    !! abd, wipe: NLW was unknown in every run
    ");
}
