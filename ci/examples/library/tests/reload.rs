//! Runs real servers under the fault `reload`.

use harness::api::{Runner, Verdict};

fn runner() -> Runner {
    Runner::new(env!("CARGO_BIN_EXE_counter-schism"), env!("CARGO_TARGET_TMPDIR"))
}

#[test]
fn a_reload_loses_increments() -> anyhow::Result<()> {
    let run = runner().run("tests/reload.yaml", 1)?;
    let violation = run.findings.iter().find(|it| it.verdict() == Verdict::Invalid);
    assert!(violation.is_some_and(|it| it.uses_custom_model()), "{run}");
    let logged = run.findings.iter().find(|it| it.checker == "assertions");
    assert!(logged.is_some_and(|it| it.verdict() == Verdict::Invalid), "{run}");
    println!("{run}");
    Ok(())
}

#[test]
fn the_fixed_server_is_linearizable() -> anyhow::Result<()> {
    runner().run("tests/reload-fixed.yaml", 1)?.assert_valid();
    Ok(())
}
