//! The guide "Test your application", and the pytest fixture.

use std::fs;

use super::{schism, up, workspace};
use crate::require;
use crate::workspace::{assert_has, expect, project};

#[test]
#[ignore = "slow tier"]
fn the_guides_order_is_stored_twice_until_the_fix_and_then_merges_with_a_batch() {
    require::target(&["redis-server", "python3-with-redis"]);
    let guide = fs::read_to_string(project("docs/guides/applications.md")).unwrap();
    let example = |file| fs::read_to_string(project("ci/examples/orders").join(file)).unwrap();
    let workspace = workspace();
    workspace.schism("init --pytest", 0);
    for file in ["shop.py", "test_orders.py"] {
        workspace.write(file, &example(file));
    }
    assert_has(&guide, &example("test_orders.py"));
    let test = |results: &str, code| {
        let line = format!("up redis --results {results} -- python3-with-redis -m pytest");
        expect(&mut schism(&workspace, &line), code).both()
    };
    assert_has(&test("failed", 1), "[b'order-17', b'order-17']");

    let fix = guide.split("```python\n").find(|it| it.starts_with("ADD_ONCE")).unwrap();
    workspace.write("shop.py", &(example("shop.py") + fix.split("```").next().unwrap()));
    assert_has(&test("parts/orders", 0), "1 passed");
    workspace.suite("good", "200ms", "true");
    workspace.schism("run good.yaml --seeds 1 --results parts/batch", 0);
    assert_has(&workspace.schism("merge parts --results merged", 0).out, "1 valid, 1 passed");
    assert_has(&workspace.read("merged/junit.xml"), r#"tests="2" failures="0" errors="0""#);
}

#[test]
#[ignore = "slow tier"]
fn a_worker_leaves_no_fault_behind_and_injects_none_without_the_fixture() {
    require::target(&["python3-with-redis"]);
    let workspace = workspace();
    workspace.schism("init --pytest", 0);
    let tests = "import os, conftest
def test_crash(cluster):
    with cluster.fault('pause', 'n1'): os._exit(3)
def test_next():
    assert conftest.Cluster().ctl('status')['faults'] == []
def test_unlocked():
    with conftest.Cluster().fault('pause', 'n1'): pass
";
    workspace.write("test_workers.py", tests);
    let script = "
        export PYTEST_XDIST_WORKER=gw0
        exits 3 '' python3-with-redis -m pytest -k crash
        python3-with-redis -m pytest -k next
        exits 1 'only a test with the fixture' python3-with-redis -m pytest -k unlocked";
    up(&workspace, "small.yaml", script, 0);
}

#[test]
#[ignore = "slow tier"]
fn parallel_pytest_processes_do_not_meet_each_others_faults() {
    require::target(&["python3-with-redis"]);
    let workspace = workspace();
    workspace.schism("init --pytest", 0);
    workspace.write("test_exclusion.py", include_str!("test_exclusion.py"));
    // The wheel installs the same file as a plugin.
    workspace.write("second_copy.py", &workspace.read("conftest.py"));
    let script = "
        python3-with-redis -m pytest -p second_copy & first=$!
        python3-with-redis -m pytest
        wait $first";
    assert_eq!(up(&workspace, "small.yaml", script, 0).matches("6 passed").count(), 2);
}
