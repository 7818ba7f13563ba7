//! Tests the fault `file-corruption`.

use serde_json::Value;

use super::{assert_has, assert_refused, history, run, suite};

const CREATE: &str = "d={{data|quote}}; if mkdir $d/wal; then echo intact | tee $d/wal/1.log $d/1.log $d/wal/1.logs; fi";

fn with_corruption(script: &str, keys: &str) -> Value {
    suite(
        3,
        &format!("{CREATE}; {script}"),
        &format!("file-corruption: {{ files: 'wal/*.log', {keys}, at: 0s, lasting: 100ms }}"),
    )
}

#[test]
#[ignore = "slow tier"]
fn a_node_keeps_the_corrupted_file_and_no_other_changes() {
    let run = run(&with_corruption("", "mode: truncation"), 0);
    let is_intact =
        |file| run.read(&format!("runs/test/latest/nodes/n1/data/{file}")) == "intact\n";
    assert_eq!(["wal/1.log", "1.log", "wal/1.logs"].map(is_intact), [false, true, true]);
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_refuses_the_file_gets_an_empty_directory() {
    let run = run(&with_corruption("cmp $d/1.log $d/wal/1.log", "mode: bit-flip"), 0);
    assert_has(&history(&run), "restarted with an empty directory");
}

#[test]
#[ignore = "slow tier"]
fn an_old_copy_of_an_unchanged_file_proves_nothing() {
    assert_has(&history(&run(&with_corruption("", "mode: old-copy"), 2)), "no matching file");
}

#[test]
fn a_suite_that_could_destroy_most_copies_is_refused() {
    assert_refused(&with_corruption("", "nodes: [n1, n2]"), "2 of 3 replicas");
    let faults = "file-corruption: { at: 0s, lasting: 1s }, wipe: { at: 0s, lasting: 1s }";
    assert_refused(&suite(3, "", faults), "cannot be combined with `wipe`");
}

#[test]
#[ignore = "slow tier"]
fn links_do_not_carry_corruption_out_of_the_data_directory() {
    for (link, code) in [("ln -f seed/file $d", 2), ("rm -r $d; ln -s $PWD/seed $d", 255)] {
        let script = format!(
            "d={{{{data|quote}}}}; if [ {{{{node}}}} = n1 ] && mkdir seed; then echo mine > seed/file; {link}; fi"
        );
        let suite = suite(3, &script, "file-corruption: { at: 0s, lasting: 100ms }");
        assert_eq!(run(&suite, code).read("seed/file"), "mine\n");
    }
}
