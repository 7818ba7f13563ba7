//! Tests both spellings of the bundled store's options, and the paths in their errors.

use plan::suite::Suite;
use plan::suite::store_options::*;

const KEYSPACES: &str = "keyspaces: { register: { policy: register, n: 2, r: 2, w: 2 } }";

fn text(cluster: &str) -> String {
    format!(
        "suite: s\ncluster: {{ nodes: 3, {cluster} }}\n\
             workloads: [{{ workload: {{ register: {{}} }}, clients: 1 }}]\n\
             phases: {{ warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s }}"
    )
}

fn parse(cluster: &str) -> Result<Suite, String> {
    Suite::parse("s.yaml", &text(cluster)).map_err(|error| error.to_string())
}

#[test]
fn both_spellings_give_the_same_suite() {
    let options = format!(
        "{KEYSPACES}, sync: 50ms, timeout: 2s, reap-every: 3s, memtable-bytes: 4, hint-bytes: 5, \
             hint-age: 6s, gossip-every: 70ms, weights: {{ n1: 8 }}, racks: {{ a: [n1], b: [n2, n3] }}, spares: 1"
    );
    assert_eq!(
        parse(&format!("target: {{ schism: {{ {options} }} }}")).unwrap(),
        parse(&options).unwrap()
    );
}

#[test]
fn a_mistake_has_the_path_that_the_suite_uses() {
    for (cluster, expected) in [
        ("target: { schism: { hint-age: 1ms } }", "error: cluster.target.schism.hint-age: "),
        ("target: { schism: {} }, hint-age: 1ms", "error: cluster.hint-age: "),
        ("target: schism, hint-age: 1ms", "error: cluster.hint-age: "),
        ("target: { schism: { hint-age: 1s } }, hint-age: 2s", "both cluster.hint-age and "),
        ("target: { schism: }", "error: cluster.target: "),
        ("target: { like: etcd, schism: {} }", "is like etcd, but"),
    ] {
        let error = parse(cluster).unwrap_err();
        assert!(error.contains(expected), "{cluster}: {error}");
    }
}

#[test]
fn an_option_without_effect_is_refused() {
    let refusal = |cluster: &str| {
        let checked = reject_ignored_options(&text(cluster), &parse(cluster).unwrap().cluster);
        checked.err().map(|it| it.message.replace("would have no effect, because ", ""))
    };
    assert_eq!(
        refusal("target: etcd, sync: always").unwrap(),
        "it is an option of the bundled store, not of etcd"
    );
    let twice = format!("{KEYSPACES}, sync: always, target: {{ schism: {{ sync: 5ms }} }}");
    assert_eq!(refusal(&twice).unwrap(), "cluster.target.schism sets it too");
    assert_eq!(refusal(&format!("{KEYSPACES}, target: schism")), None);
}
