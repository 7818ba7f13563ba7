//! Tests which suites and predictions the options of the built-in table give.

use clap::FromArgMatches as _;
use results::sweep::Expected;

use super::*;

/// A server that takes its quorums at its start.
const SUITE: &str = "
suite: own
variables: { n: 3, r: 2, w: 2 }
cluster:
  nodes: 5
  target:
    start: [server, '{{n}}', '{{r}}', '{{w}}']
    replicas: '{{n}}'
    quorums: { strict: true }
    client: { command: [client] }
workloads: []
phases: { warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s }
";

fn compose(options: &str) -> Result<(Setup, Grid)> {
    grid_of(&SweepSubject::from_target("schism"), options)
}

/// Returns the keyspaces in which theory guarantees fresh reads under faults.
fn guaranteed(setup: &Setup, grid: &Grid) -> String {
    let keyspaces = setup.keyspaces.iter().filter(|it| it.experiment == Experiment::Availability);
    let is_guaranteed = |name: &str| {
        let mut cells = grid
            .cells
            .iter()
            .filter(|cell| cell.suite.workloads.iter().any(|it| it.workload.keyspace() == name));
        cells.all(|it| it.expected(name, "stale-reads") == Some(Expected::Holds))
    };
    keyspaces.filter(|it| is_guaranteed(&it.name())).map(|it| it.quorum_label()).join(", ")
}

fn grid_of(subject: &SweepSubject, options: &str) -> Result<(Setup, Grid)> {
    let command = DynamoOptions::augment_args(clap::Command::new("dynamo").no_binary_name(true));
    DynamoOptions::from_arg_matches(&command.try_get_matches_from(options.split_whitespace())?)?
        .plan_experiments(subject)
}

#[test]
fn theory_guarantees_only_overlapping_reads_and_carts_with_siblings() {
    let (_, grid) = compose("").unwrap();
    for (keyspace, checker, is_guaranteed) in [
        ("strict-r2-w2", "stale-reads", true),
        ("strict-r1-w2", "stale-reads", false),
        ("sloppy-r3-w3", "stale-reads", false),
        ("cart-siblings-sloppy", "lost-writes", true),
        ("cart-lww-strict", "lost-writes", false),
    ] {
        let cell = grid.cells.iter().find(|it| it.suite.cluster.keyspaces.contains_key(keyspace));
        let expected = cell.unwrap().expected(keyspace, checker);
        assert_eq!(expected == Some(Expected::Holds), is_guaranteed, "{keyspace}");
    }
}

#[test]
fn a_partial_quorum_brings_the_probes_that_the_model_needs() {
    let (setup, _) = compose("--r 2,2 --w 1 --nodes 3").unwrap();
    let names = setup.keyspaces.iter().map(|it| it.name()).join(" ");
    assert_eq!(names, "probe-r1-w1 probe-r2-w1 strict-r2-w1 cart-lww-strict cart-siblings-strict");
}

#[test]
fn extreme_options_give_valid_suites_or_name_the_option() {
    for options in ["--n 2 --rate 2 --delay 1us --tail 0s", "--n 5 --delay 45ms --lasting 1m"] {
        assert_eq!(compose(options).unwrap().1.cells.len(), 6, "{options}");
    }
    for options in [
        "--r 4",
        "--nodes 4",
        "--nodes 3 --n 4",
        "--delay 0s",
        "--tail 1s",
        "--lasting 0",
        "--fault wipe",
        "--wan 5ms",
        "--wan 1s --datacentres 3,2",
        "--datacentres 3",
        "--tail-shape 1",
        "--tail-shape NaN",
    ] {
        let error = compose(options).unwrap_err().to_string();
        assert!(error.contains(options.split(' ').next().unwrap()), "{error}");
    }
}

#[test]
fn quorums_of_requests_share_a_cluster_whose_faults_outlast_failure_detection() {
    let (setup, grid) = grid_of(&SweepSubject::from_target("cassandra"), "").unwrap();
    let workloads = grid.cells.iter().map(|it| it.suite.workloads.len()).collect_vec();
    assert_eq!(workloads, [9; 3]);
    assert_eq!(
        guaranteed(&setup, &grid),
        "R=ONE W=ALL, R=QUORUM W=QUORUM, R=QUORUM W=ALL, R=ALL W=ONE, R=ALL W=QUORUM, R=ALL W=ALL"
    );
    let suite = &grid.cells[1].suite;
    assert!(suite.phases.faults > grid.detection_timeout && !grid.detection_timeout.is_zero());
    let load = &suite.workloads[1];
    let options = load.workload.build().describe().client_options;
    assert_eq!([options.r, options.w], [Some(Level::One), Some(Level::Quorum)]);
    let in_flight = f64::from(EXTERNAL_RATE) * load.timeout.as_secs_f64();
    assert!(f64::from(load.clients) > in_flight, "timeouts would hold up other requests");
}

#[test]
fn a_target_that_does_not_declare_strict_quorums_gets_no_guarantee() {
    let (setup, grid) = grid_of(&SweepSubject::from_target("couchdb"), "").unwrap();
    assert_eq!(guaranteed(&setup, &grid), "");
}

#[test]
fn with_two_data_centres_only_global_quorums_are_guaranteed() {
    for target in ["schism", "cassandra"] {
        let (setup, grid) =
            grid_of(&SweepSubject::from_target(target), "--datacentres 3,2").unwrap();
        assert_eq!(setup.replicas(), [3, 2]);
        assert_eq!(guaranteed(&setup, &grid), "R=QUORUM W=QUORUM");
        let faults = grid.faults.iter().map(|it| &it.name).join(", ");
        assert_eq!(faults, "none, partition, east is down, west is down");
    }
}

#[test]
fn variables_give_each_setting_a_cluster_of_its_own() {
    let (setup, grid) =
        grid_of(&SweepSubject::from_suite("s.yaml", SUITE), "--n 4 --r 1,3 --w 2 --fault kill")
            .unwrap();
    assert_eq!((setup.n, setup.nodes), (4, 5));
    assert_eq!(guaranteed(&setup, &grid), "R=3 W=2");
    let commands =
        grid.cells.iter().map(|it| it.suite.cluster.target_overrides().start[1..].join(""));
    assert_eq!(commands.collect_vec(), ["411", "412", "432", "412", "432"]);
}

#[test]
fn a_subject_that_would_ignore_n_r_or_w_is_refused() {
    let suite = |from, to| SweepSubject::from_suite("s.yaml", &SUITE.replace(from, to));
    let other_client =
        "{ suite: s, workloads: [], phases: { warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s },
        cluster: { nodes: 3, target: { like: cassandra, client: { command: [mine] } } } }";
    for (subject, options, reason) in [
        (SweepSubject::from_target("etcd"), "", "does not say how"),
        (SweepSubject::from_suite("s.yaml", other_client), "", "does not say how"),
        (SweepSubject::from_target("couchdb"), "--r QUORUM", "--r cannot be QUORUM"),
        (SweepSubject::from_target("cassandra"), "--lasting 10s", "outlast"),
        (SweepSubject::from_target("cassandra"), "--quorum sloppy", "bundled store"),
        (suite("replicas: '{{n}}'", ""), "", "holds each key on 5 nodes"),
        (suite("'{{w}}'", "'{{w > 1}}'"), "", "give the same cluster"),
    ] {
        let error = grid_of(&subject, options).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}
