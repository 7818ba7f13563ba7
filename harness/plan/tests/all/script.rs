//! Tests how the lines of a script are divided among workers and copies.

use plan::script::*;
use plan::suite::{STORE_SUITES, Suite};
use plan::{Plan, PlannedClient};
use workloads::Generator;

#[test]
fn each_worker_has_its_own_lines_in_their_order_and_each_copy_its_keys() {
    let text = "
- { at: 10ms, client: 0, f: write, key: 'r:1', value: 5 }
- { at: 20ms, after: 1, client: 1, f: read, key: 'r:1' }
- { at: 30ms, client: 0, f: read, key: 'r:2' }";
    let suite = Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
    let client = |client| PlannedClient { client, workload: 0, nodes: vec!["n1".to_owned()] };
    let plan = Plan {
        script: serde_yaml::from_str(text).expect("three lines"),
        copies: 2,
        clients: vec![client(0), client(1)],
        ..Plan::resolve(suite, 1)
    };
    let mut script = Script::from_plan(&plan).expect("it has one");
    let mut next = |worker| script.next(worker).map(|it| format!("{:?} {}", it.f, it.key));
    assert_eq!(
        [next(0), next(0), next(0)],
        [Some("Write r:1".into()), Some("Read r:2".into()), None]
    );
    assert_eq!(next(1).as_deref(), Some("Read r:1"));
    assert_eq!(next(3).as_deref(), Some("Read r:1.1"));
    assert_eq!(next(4), None);
}
