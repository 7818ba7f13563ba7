//! Runs the projects that `schism init` writes, and the tutorial.

use std::env;
use std::path::Path;

use itertools::Itertools as _;
use plan::Plan;
use plan::suite::Suite;

use super::Page;
use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};

/// Builds the Rust client from cached crates, and lints it.
const CARGO_ENVIRONMENT: [(&str, &str); 3] = [
    ("CARGO_NET_OFFLINE", "true"),
    ("RUSTC_WORKSPACE_WRAPPER", "clippy-driver"),
    ("RUSTFLAGS", "-Dwarnings"),
];

#[test]
fn init_writes_nothing_if_one_of_its_files_exists() {
    let here = Workspace::new();
    here.write("mine/client.py", "mine");
    here.write("mine/.gitignore", "mine");
    assert_has(&here.schism("init mine", 254).err, "client.py exists");
    assert_eq!(here.list("mine"), [".gitignore", "client.py"]);

    here.schism("init mine --client go", 0);
    here.schism("run mine/suite.yaml --plan-only", 0);
    assert_eq!([here.read("mine/client.py"), here.read("mine/.gitignore")], ["mine"; 2]);
}

/// Returns the suites of `init`: without a leader check, with one, and for leaderless stores of two sizes.
fn first_suites() -> [Suite; 4] {
    let linearizable = include_str!("../../../templates/init/suite.yaml");
    let eventual =
        include_str!("../../../templates/init/leaderless.yaml").replace("CONFLICTS", "session");
    let texts = [
        linearizable,
        &linearizable.replace("# leader:", "leader:"),
        &eventual,
        &eventual.replace("nodes: 5", "nodes: 3"),
    ];
    texts.map(|text| Suite::parse("suite.yaml", text).unwrap())
}

fn scenario_names(plan: &Plan) -> Vec<&str> {
    plan.faults.iter().filter_map(|it| Some(&*it.act.scenario()?.name)).collect()
}

#[test]
fn the_scenarios_run_undisturbed_and_leave_room_for_every_fault() {
    for (suite, seed) in first_suites().into_iter().cartesian_product(0..60) {
        let plan = Plan::resolve(suite, seed);
        assert_eq!(plan.unscheduled_faults(), [""; 0], "{seed}");
        let (exclusive, random): (Vec<_>, Vec<_>) =
            plan.faults.iter().partition(|it| it.act.kind() == "scenario");
        let mut pairs = exclusive.iter().cartesian_product(&random);
        assert!(pairs.all(|(it, other)| other.end() <= it.at || it.end() <= other.at));
    }
    let [without, with, ..] = first_suites().map(|it| scenario_names(&Plan::resolve(it, 1)).len());
    assert_eq!(with - without, 6, "the leader scenarios need a leader check");
}

#[test]
fn every_run_covers_the_life_of_a_disk_and_three_seeds_cover_the_rest() {
    for (suite, first) in first_suites().into_iter().cartesian_product([0, 1, 2, u64::MAX - 2]) {
        let plans = [0, 1, 2].map(|it| Plan::resolve(suite.clone(), first + it));
        for names in plans.iter().map(scenario_names) {
            assert!(
                ["full-disks", "clean-restarts", "replaced-disk"]
                    .iter()
                    .all(|it| names.contains(it))
            );
        }
        let entries = plans.iter().flat_map(|it| &it.faults).map(|it| it.spec).unique();
        assert_eq!(entries.count(), suite.faults.len());
        assert!(plans.iter().map(|it| scenario_names(it).pop()).all_unique());
    }
}

#[test]
#[ignore = "slow tier"]
fn without_fuse_init_warns_and_kills_all_nodes_instead() {
    require::user_namespaces();
    let here = Workspace::new();
    let script = r#"mount -t tmpfs none /dev && exec "$0" init "$@""#;
    let mut command = here.program("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", script, &here.local_schism()]);
    assert_has(&expect(&mut command, 0).err, "cannot inject power loss");
    here.write("suite.yaml", &here.read("suite.yaml").replace("# leader:", "leader:"));
    let plan = here.schism("run suite.yaml --plan-only", 0).out;
    assert!(plan.contains("returning-leader") && !plan.contains(" power-loss"), "{plan}");
    expect(command.args(["--guarantee", "eventual", "leaderless"]), 0);
    let plan = here.schism("run leaderless/suite.yaml --plan-only", 0).out;
    assert!(plan.contains("halves-restart-apart") && !plan.contains(" power-loss"), "{plan}");
}

/// Replaces the generated faults with six seconds of `fault`, and removes the initial burst.
fn shorten_suite(here: &Workspace, fault: &str) {
    let suite = here
        .read("suite.yaml")
        .replace("warm-up: 4s, faults: 126s, recovery: 2s", "warm-up: 1s, faults: 6s, recovery: 1s")
        .replace("3s: 2000, ", "3s: 30, ");
    let (head, _) = suite.split_once("\nfaults:").unwrap();
    here.write("suite.yaml", &format!("{head}\nfaults:\n  - {fault}\n"));
}

#[test]
#[ignore = "slow tier"]
fn the_example_server_survives_power_losses_only_with_its_fsync() {
    require::target(&["python3"]);
    require::fuse();
    let here = Workspace::new();
    here.schism("init", 0);
    shorten_suite(&here, "power-loss: { at-once: all, every: 1s, lasting: 100ms }");
    here.schism("run suite.yaml --seed 1", 0);
    here.write("server.py", &here.read("server.py").replace("os.fsync(", "("));
    assert_has(&here.schism("run suite.yaml --seed 1", 1).out, "lost acknowledged write");
}

/// Returns the project of `init` under one full disk, with `from` replaced by `to` in its server.
fn project_with_full_disk(from: &str, to: &str) -> Workspace {
    require::target(&["python3"]);
    require::fuse();
    let here = Workspace::new();
    here.schism("init", 0);
    shorten_suite(&here, "disk: { nodes: n1, error: full, at: 1s, lasting: 2s }");
    assert_has(&here.read("server.py"), from);
    here.write("server.py", &here.read("server.py").replace(from, to));
    here
}

/// The example server's handling of a failed write.
const ON_FULL_DISK: &str = "            return \"UNKNOWN\"\n        finally:";

#[test]
#[ignore = "slow tier"]
fn a_server_must_take_updates_after_a_full_disk_unless_it_declares_a_restart() {
    let stuck =
        "            globals()['store'] = lambda _: os.close(-1)\n".to_owned() + ON_FULL_DISK;
    let here = project_with_full_disk(ON_FULL_DISK, &stuck);
    let suite = here.read("suite.yaml");
    let report = here.run_suite(&format!("{suite}timeouts: {{ recovery: 5s }}"), "--seed 1", 1);
    assert_has(&report, "restart-after-full-disk");
    // Earlier releases wrote plans without this key.
    let plan = here.read("runs/my-server/latest/plan.yaml");
    here.write("recorded.yaml", &plan.replace("frees-full-disks: true\n", ""));
    here.schism("replay recorded.yaml", 0);
    here.run_suite(&suite.replace("port: 7000", "restart-after-full-disk: true"), "--seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_outlives_a_full_disk_must_keep_its_updates_through_a_kill() {
    let here = project_with_full_disk("", "");
    here.schism("run suite.yaml --seed 1", 0);
    let history = here.read("runs/my-server/latest/history.jsonl");
    assert_has(&history, "kept running");
    assert!(!history.contains("had exited"));
    // The primary goes on with a log that no restart will find.
    let switch = "            globals()['log'] = other\n".to_owned();
    let here = project_with_full_disk(ON_FULL_DISK, &(switch + ON_FULL_DISK));
    let two_logs = " as log, open(f'{DIRECTORY}/other', 'ab') as other:";
    here.write("server.py", &here.read("server.py").replace(" as log:", two_logs));
    assert_has(&here.schism("run suite.yaml --seed 1", 1).out, "lost acknowledged write");
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_keeps_updates_only_in_memory_after_a_full_disk_is_not_valid() {
    let in_memory = "            globals()['store'] = data.update\n".to_owned() + ON_FULL_DISK;
    let here = project_with_full_disk(ON_FULL_DISK, &in_memory);
    assert_has(&here.schism("run suite.yaml --seed 1", 2).out, "n1 wrote nothing");
    let single = here.read("suite.yaml").replace("nodes: 3", "nodes: 1");
    assert_has(&here.run_suite(&single, "--seed 1", 1), "lost acknowledged write");
}

#[test]
#[ignore = "slow tier"]
fn a_full_disk_excuses_an_exit_soon_after_it_but_not_a_later_crash() {
    for (seconds, code) in [(0, 0), (4, 0), (20, 1)] {
        let exit = format!("            threading.Timer({seconds}, os._exit, [3]).start()\n");
        let here = project_with_full_disk(ON_FULL_DISK, &(exit + ON_FULL_DISK));
        let length = format!("faults: {}s", seconds + 6);
        let report = here.run_suite(
            &here.read("suite.yaml").replace("faults: 6s", &length),
            "--seed 1",
            code,
        );
        assert_eq!(report.contains("exited with code 3"), code == 1, "{report}");
    }
}

#[test]
#[ignore = "slow tier"]
fn clocks_are_skewed_in_a_directory_with_any_name() {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init", 0);
    shorten_suite(&here, "clock: { skews: [{ offset: { by: 1h } }], at: 0s, lasting: 2s }");
    let reads_clock =
        here.read("server.py").replace("time.sleep(0.5)", "time.sleep(0.5); time.time()");
    here.write("server.py", &reads_clock);
    let suite = here.read("suite.yaml").replace("{ skews", "{ nodes: n2, skews");
    for option in ["port: 7000", "private-tmp: true"] {
        here.write("suite.yaml", &suite.replace("port: 7000", option));
        expect(here.command("run suite.yaml --seed 1 --runs").arg("my runs: $LIB"), 0);
    }
}

#[test]
#[ignore = "slow tier"]
fn the_example_server_recovers_on_a_disk_that_is_too_slow_for_the_load() {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init", 0);
    shorten_suite(&here, "kill: { nodes: [n2], at: 5s, lasting: 100ms }");
    // Few updates succeed, so a compare-and-set might never.
    let suite = here.read("suite.yaml");
    here.write("suite.yaml", &suite.lines().filter(|it| !it.contains("cas-register")).join("\n"));
    let slow = here.read("server.py").replace("log.flush()", "log.flush(); time.sleep(0.1)");
    here.write("server.py", &slow);
    here.schism("run suite.yaml --seed 1 --waive low-load=intended", 0);
}

#[test]
#[ignore = "slow tier"]
fn runs_may_be_kept_in_shared_memory_although_each_server_has_its_own() {
    require::target(&["python3"]);
    require::fuse();
    let here = Workspace::new();
    here.schism("init", 0);
    shorten_suite(&here, "power-loss: { at-once: all, at: 1s, lasting: 100ms }");
    let runs = tempfile::tempdir_in("/dev/shm").unwrap();
    expect(here.command("run suite.yaml --seed 1 --runs").arg(runs.path()), 0);
}

#[test]
#[ignore = "slow tier"]
fn the_client_starts_once_for_the_workloads_and_once_for_the_final_reads() {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init --tutorial", 0);
    here.write("suite.yaml", &here.read("suite.yaml").replace("faults: 6s", "faults: 0s"));
    let count = "print('start', file=open('starts', 'a'), flush=True)\n";
    here.write("client.py", &format!("{count}{}", here.read("client.py")));
    here.schism("run suite.yaml --seed 1", 0);
    assert_eq!(here.read("starts").lines().count(), 2);
}

#[test]
fn a_failed_build_ends_the_run_without_a_verdict() {
    let here = Workspace::new();
    let target =
        "cluster:\n  target: { like: schism, build: [sh, -c, 'echo $((6 * 7)) errors; false'] }";
    here.write("built.yaml", &here.read("good.yaml").replace("cluster:", target));
    here.schism("run built.yaml --plan-only", 0);
    assert_has(&here.schism("run built.yaml", 255).err, "42 errors");
}

#[test]
#[ignore = "slow tier"]
fn a_build_may_leave_a_daemon_that_holds_its_output() {
    require::namespaces();
    let here = Workspace::new();
    let target =
        "cluster:\n  target: { like: schism, build: [sh, -c, 'sleep 2 & echo $((6 * 7)) ok'] }";
    here.write("built.yaml", &here.read("good.yaml").replace("cluster:", target));
    assert_has(&here.schism("run built.yaml", 0).err, "42 ok");
}

/// Runs the generated server and client, with the tutorial's bug, and with a server that answers some reads
/// with errors or with junk.
fn assert_project_works(language: &str, compiler: &str) {
    require::target(&["python3", compiler]);
    let here = Workspace::new();
    here.schism(&format!("init --client {language}"), 0);
    shorten_suite(&here, "partition: { shapes: [isolate], every: 1s, lasting: 2s }");
    let run = |code| expect(here.command("run suite.yaml --seed 1").envs(CARGO_ENVIRONMENT), code);
    assert_has(&run(0).out, "2 faults, 2 with evidence");
    assert_has(&here.read("runs/my-server/latest/history.jsonl"), r#""type":"ok","f":"cas""#);
    assert_has(&here.read("runs/my-server/latest/history.jsonl"), r#""type":"ok","f":"delete""#);
    here.schism("init buggy --tutorial", 0);
    here.write("server.py", &here.read("buggy/server.py"));
    assert_has(&run(1).out, "stale read");

    let suite = here.read("suite.yaml").replace("faults: 6s", "faults: 0s");
    here.write("suite.yaml", suite.split_once("\nfaults:").unwrap().0);
    let server = here.read("server.py");
    let serve = "def serve(request: str) -> str:";
    here.write("suite.yaml", &here.read("suite.yaml").replace("port: 7000", "replicas: 2"));
    let disown = "if request.startswith('LOCAL') and ADDRESS == PRIMARY: return 'NOTREPLICA'";
    let server = server.replace(serve, &format!("{serve}\n    {disown}"));
    for (replies, code) in [("['UNKNOWN', 'ERR busy', '']", 0), ("['7#junk']", 1)] {
        let patch =
            format!("{serve}\n    if request.startswith('GET') and replies: return replies.pop()");
        here.write("server.py", &server.replace(serve, &format!("replies = {replies}\n{patch}")));
        assert_eq!(run(code).out.contains("corrupt value"), code == 1);
    }
}

#[test]
#[ignore = "slow tier"]
fn the_python_project_works() {
    assert_project_works("python", "python3");
}

#[test]
#[ignore = "slow tier"]
fn the_go_project_works() {
    assert_project_works("go", "go");
}

#[test]
#[ignore = "slow tier"]
fn the_rust_project_works() {
    assert_project_works("rust", "cargo");
}

#[test]
#[ignore = "slow tier"]
fn the_commands_of_the_tutorial_end_as_it_says() {
    require::target(&["python3"]);
    let tutorial = Page::read(project("docs/guides/tutorial.md"));
    let mut lines = tutorial.blocks("sh").flat_map(str::lines).map(|line| {
        line.split_once("# exit code ").map_or(line.to_owned(), |(command, code)| {
            format!("code=0; {command} || code=$?; test $code = {code}")
        })
    });
    let here = Workspace::new();
    let directory = Path::new(SCHISM).parent().unwrap();
    let path = format!("{}:{}", directory.display(), env::var("PATH").unwrap());
    let printed = expect(here.program("sh").args(["-exc", &lines.join("\n")]).env("PATH", path), 0);
    assert_has(&printed.out, "stale read (linearizability): ");
    assert_has(&printed.out, "lost acknowledged write of");
    assert_eq!(here.totals("tutorial/results"), "3 valid");
}

#[test]
#[ignore = "slow tier"]
fn a_client_that_never_reads_a_value_or_never_reaches_a_node_is_not_valid() {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init --tutorial", 0);
    let suite = here
        .read("suite.yaml")
        .replace("ops-per-key: 50", "ops-per-key: 5, checkers: [linearizability]");
    here.write("suite.yaml", &suite.replace("quiesce: 30s", "quiesce: 3s"));
    let client = here.read("client.py");
    for (correct, mistake, message) in [
        ("int(value)", "int(value, value)", "TypeError"),
        ("(ip, port)", "(ip, port + ip.endswith('.3'))", "n3 was not tested"),
    ] {
        here.write("client.py", &client.replacen(correct, mistake, 1));
        assert_has(&here.schism("run suite.yaml --seed 1", 2).out, message);
    }
}
