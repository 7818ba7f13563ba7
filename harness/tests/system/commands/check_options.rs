//! Tests the options of `schism check` that state what a history does not contain.

use crate::workspace::{Workspace, assert_has};

#[test]
fn a_named_property_is_unknown_if_every_read_failed() {
    let workspace = Workspace::new();
    workspace.write(
        "h.log",
        "0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :fail :read nil\n",
    );
    for options in ["-p sequential", "-p linearizability --certificate proof", "--verify proof"] {
        let printed = workspace.schism(&format!("check h.log {options}"), 2);
        assert_has(&(printed.out + &printed.err), "nothing was checked");
    }
}

#[test]
fn the_total_and_the_accounts_of_a_bank_can_be_stated() {
    let workspace = Workspace::new();
    workspace.write("h.log", "0 :invoke :read nil\n0 :ok :read {0 1.25, 2 1.25}\n");
    for (options, code) in [
        ("--total 2.50 --accounts 3", 0),
        ("--accounts 0,2", 0),
        ("--total 3", 1),
        ("--accounts 2", 1),
    ] {
        workspace.schism(&format!("check h.log -p bank {options} --certificate proof"), code);
        workspace.schism("check h.log --verify proof", code);
    }
    for options in ["--total 3", "-p set --accounts 2"] {
        assert_has(
            &workspace.schism(&format!("check h.log {options}"), 254).err,
            "only affect banks",
        );
    }
}

#[test]
fn an_initial_number_may_have_any_spelling() {
    let workspace = Workspace::new();
    workspace.write("h.log", "0 :invoke :read nil\n0 :ok :read 2.5\n");
    workspace.schism("check h.log --initial 2.50", 0);
    workspace.write("keyword.log", "0 :invoke :read nil\n0 :ok :read :a\n");
    workspace.schism("check keyword.log --initial :a", 0);
}

#[test]
fn predicate_write_skew_is_not_held_against_repeatable_read() {
    let workspace = Workspace::new();
    let line =
        |n| format!("{{:process {n} :type :ok :f :txn :value [[:select 7 []] [:w {n} 7]]}}\n");
    workspace.write("h.edn", &[1, 2].map(line).concat());
    for (level, code) in [("snapshot-isolation", 0), ("serializable", 1)] {
        workspace.schism(&format!("check h.edn -p {level} --certificate proof"), code);
        workspace.schism("check h.edn --verify proof", code);
    }
    let suite = workspace.schism("suites postgres-phantom", 0).out;
    workspace.write("suite.yaml", &suite.replace("[serializable]", "[repeatable-read]"));
    for command in ["check h.edn -p repeatable-read", "run suite.yaml --plan-only"] {
        assert_has(&workspace.schism(command, 254).err, "not checked for predicate reads");
    }
}
