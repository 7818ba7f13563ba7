//! Plants made-up secrets in a project, and looks for them in all that leaves the machine.

use super::{IDLE, Project};
use crate::workspace::{assert_has, expect};

const SERVICES: &str = r#"db:
    <<: *shell
    env_file: [{ path: config/db.env }]
    environment: { URL: "postgres://postgres:${DB_PASS}@db", ACCOUNT: "${ACCOUNT}", API_KEY: "${FROM_SHELL}" }
    volumes: [./app:/app, shared:/shared]
    secrets: [key]
    command: ['echo "got $$URL $$ACCOUNT $$API_KEY $$SIGNING_KEY $$(cat /run/secrets/key)"; echo $$ACCOUNT >/shared/row; exec sleep 600']
secrets: { key: { file: config/key } }"#;

#[track_caller]
fn assert_no_secret(project: &Project, path: &str) {
    expect(project.0.program("grep").args(["-rlE", "madeup|:postgres@", path]), 1);
}

#[test]
#[ignore = "slow tier"]
fn no_secret_of_a_project_is_in_results_or_bundles_and_a_replay_gets_them_again() {
    let project = Project::new();
    let here = &project.0;
    project.services(IDLE, SERVICES);
    // Only the unmasked values match, so the verdict shows that the service got them.
    project.edit_suite("[client] }", "[client] }, fail-on-log: ['postgres@db( m.deup[^ ]+){4}$']");
    here.script("tests/main/parallel_driver_test", "true");
    here.write(".env", "DB_PASS=postgres\r\nACCOUNT=madeup4f9c27e1\r\n");
    here.write("config/db.env", "SIGNING_KEY='madeup<\"$_&>'\n");
    here.write("config/key", "madeup-file\n");
    here.write("app/.git/config", "madeup-unknown");
    let with_variable =
        |line: &str, code| expect(project.command(line).env("FROM_SHELL", "madeup-shell"), code);

    let printed = with_variable("run suite.yaml --seeds 1 --results results", 1).both();
    assert!(!printed.contains("madeup"), "{printed}");
    assert_has(&printed, "nodes/db/data is withheld");
    assert_no_secret(&project, "results");
    assert_has(&here.read("results/test/seed-1/nodes/db/node.log"), "got postgres://postgres:****");
    let copy = format!("runs/withheld/{}/test/seed-1", here.list("runs/withheld")[0]);
    assert_eq!(here.read(&format!("{copy}/nodes/db/data/shared/row")), "madeup4f9c27e1\n");

    expect(&mut project.command("bundle results/test/seed-1"), 0);
    expect(here.program("tar").args(["xf", "test-1.tar.gz"]), 0);
    assert_no_secret(&project, "test-1");
    assert_has(&here.read("test-1/BUG.md"), "ACCOUNT");

    with_variable("replay results/test/seed-1", 1);
    assert_no_secret(&project, "runs/test/latest/nodes/db/node.log");
    here.write("config/db.env", "");
    let refusal = expect(&mut project.command("replay results/test/seed-1"), 254).err;
    assert_has(&refusal, "not set: FROM_SHELL, SIGNING_KEY (from config/db.env);");
    expect(&mut project.command("check results/test/seed-1"), 1);
}
