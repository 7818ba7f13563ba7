//! Tests how a row and a column are combined, and the errors for mistakes in a table.

use super::*;

const SMALL: &str = "\
promises: { LIN: linearizability, NLW: lost-writes }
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

/// Returns the error for the small table with `from` replaced by `to`.
fn complaint(from: &str, to: &str) -> String {
    assert!(SMALL.contains(from), "the table has no `{from}` to replace");
    let text = SMALL.replacen(from, to, 1);
    Matrix::parse("matrix.yaml", &text).expect_err("a mistake").to_string()
}

#[test]
fn a_row_and_a_column_make_a_suite_that_can_be_run_by_itself() {
    let matrix = Matrix::parse("matrix.yaml", SMALL).expect("valid");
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
          checkers:
          - linearizability
          - stale-reads
          - lost-writes
          - convergence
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
    let matrix = Matrix::parse("matrix.yaml", EMBEDDED);
    let matrix = matrix.unwrap_or_else(|error| panic!("{error}"));
    for row in ["abd", "read-all", "dots"] {
        let mut cells = matrix.cells.iter().filter(|cell| cell.row == row).peekable();
        assert!(cells.peek().is_some(), "there is no row {row}");
        let said = cells.flat_map(|cell| &cell.predictions);
        assert!(
            said.into_iter().all(|it| it.fate == Fate::Holds),
            "all promises of {row} must hold"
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
