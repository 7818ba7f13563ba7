//! Recordings that take minutes. `cargo ci slow` skips this module, and `cargo ci nightly recording` runs it.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::{Background, assert_replays};
use crate::faults::yaml_targets::images;
use crate::users::{self, NOBODY};
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};
use crate::{require, runner};

fn prepare() -> Workspace {
    require::virtual_machine();
    Workspace::empty()
}

fn shell(workspace: &Workspace, script: &str) -> String {
    expect(workspace.program("sh").args(["-ec", script]), 0).out
}

/// Replays with `options`, and returns what gdb prints for `commands`. The replay must end with `code`.
fn debug(workspace: &Workspace, options: &str, commands: &str, code: i32) -> String {
    require::program("gdb");
    let mut replay = Background::start(
        workspace,
        &mut workspace.command(&format!("replay --exact --gdb {options}")),
    );
    workspace.write("commands", commands);
    let printed =
        shell(workspace, &format!("{} -batch -x commands", replay.await_output("attach  ")));
    assert_has(&replay.finish(code), "identical to the original");
    printed
}

#[test]
#[ignore = "slow tier"]
fn etcd_has_a_stale_read_that_another_user_replays_from_a_bundle() {
    require::root();
    let workspace = record_etcd("3.4.23", "--seeds 8 --jobs 1 --fail-fast", 1);
    let run = shell(&workspace, "dirname results/*/*/recording");
    workspace.schism(&format!("bundle {run} --recording --out bug.tar.gz"), 0);
    let recipient = Workspace::empty();
    shell(
        &recipient,
        &format!(
            "tar -xf {} --strip-components 1; chown -R {NOBODY} .",
            workspace.path("bug.tar.gz").display()
        ),
    );
    drop(workspace);
    assert_has(&recipient.read("BUG.md"), "schism replay --exact recorded");
    users::install(SCHISM.as_ref(), &recipient.path("schism"));
    let mut replay = recipient.program(recipient.path("schism"));
    let printed = expect(replay.args(["replay", "--exact", "recorded"]).uid(NOBODY).gid(NOBODY), 1);
    assert_has(&printed.out, "stale read");
}

#[test]
#[ignore = "slow tier"]
fn etcd_before_the_bug_is_valid_and_its_recording_is_not_kept() {
    let workspace = record_etcd("3.4.16", "--seeds 1", 0);
    assert_eq!(shell(&workspace, "find results -name recording"), "");
}

#[test]
#[ignore = "slow tier"]
fn every_consumer_keeps_the_verdict_of_a_recording() {
    require::virtual_machine();
    let mut found = crate::reproductions::producers::a_run_with("--record");
    found.replay_options = "--exact";
    found.bundle_options = "--recording";
    found.assert_every_consumer_keeps_the_verdict();
}

/// Records a batch with a copy of that `version` of etcd, which may be anywhere on the path.
fn record_etcd(version: &str, options: &str, code: i32) -> Workspace {
    let (workspace, path) = (prepare(), std::env::var("PATH").unwrap());
    let has_version = |program: &PathBuf| {
        workspace
            .program(program)
            .arg("--version")
            .output()
            .is_ok_and(|it| String::from_utf8_lossy(&it.stdout).contains(version))
    };
    let program = std::env::split_paths(&path).map(|it| it.join("etcd")).find(has_version);
    fs::copy(
        program.unwrap_or_else(|| runner::skip(format!("etcd {version} is not installed"))),
        workspace.path("etcd"),
    )
    .unwrap();
    let mut run = workspace.command(&format!("run --record --results results {options}"));
    run.arg(project("ci/examples/recording/etcd.yaml"));
    expect(run.env("PATH", format!("{}:{path}", workspace.path("").display())), code);
    workspace
}

#[test]
#[ignore = "slow tier"]
fn python_shows_a_native_failure_again_and_is_valid_once_fixed() {
    require::target(&["python3"]);
    let workspace = prepare();
    for file in ["server.py", "client.py", "suite.yaml"] {
        fs::copy(project("ci/examples/own-server").join(file), workspace.path(file)).unwrap();
    }
    workspace.schism("run suite.yaml", 1);
    let printed = workspace.schism("replay runs/own-server/latest --record --times 2", 1).out;
    let (_, run) = printed.lines().find_map(|line| line.split_once("--exact ")).unwrap();
    assert_has(
        &debug(&workspace, run, "break recv\ncontinue\nbacktrace", 1),
        "_PyEval_EvalFrameDefault",
    );
    let fixed = workspace.read("suite.yaml").replace("{{port}}\"", "{{port}}\", --fixed");
    workspace.run_suite(&fixed, "--record", 0);
}

#[test]
#[ignore = "slow tier"]
fn gdb_stops_only_in_the_chosen_node_of_the_bundled_store() {
    let workspace = prepare();
    workspace.schism("run stale-reads --record --seed 1", 1);
    // The arguments of a process are at the top of its stack.
    let commands = "set language c\nbreak epoll_wait\n".to_owned()
        + &"continue\nx/8s *(char**)&program_invocation_name\n".repeat(30);
    let printed = debug(&workspace, "runs/stale-reads/latest --node n2", &commands, 1);
    assert_has(&printed, "/nodes/n2/");
    assert!(!printed.contains("/nodes/n1/") && !printed.contains("/nodes/n3/"), "{printed}");
}

#[test]
#[ignore = "slow tier"]
fn an_image_loses_writes_without_fsync_and_none_with_it() {
    require::programs(&["redis-server", "redis-cli"]);
    let workspace = prepare();
    shell(&workspace, images::ASSEMBLE);
    for (fsync, code) in [("always", 0), ("no", 1)] {
        workspace.write(
            "suite.yaml",
            &images::SUITE
                .replace("port:", &format!("start: ['{{{{entrypoint}}}}', '{fsync}'], port:")),
        );
        expect(
            workspace
                .command("run suite.yaml --seed 1 --record")
                .env("XDG_CACHE_HOME", workspace.path("cache")),
            code,
        );
    }
    assert_has(
        &debug(&workspace, "runs/test/latest", "break processCommand\ncontinue\nbacktrace", 1),
        "aeMain",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_divergence_is_an_error_that_names_its_first_line() {
    let workspace = prepare();
    workspace.suite("bad", "200ms", "echo first; false");
    workspace.schism("run bad.yaml --record", 1);
    shell(&workspace, "sed -i 1s/^/X/ runs/bad/latest/nodes/n1/node.log");
    assert_has(
        &workspace.schism("replay --exact runs/bad/latest", 255).err,
        "nodes/n1/node.log differs from line 1 on",
    );
    // Changes an input together with its digest.
    shell(&workspace, "cd runs/bad/latest/recording/files; old=$(grep -l 'echo first' *); sed -i s/first/other/ $old
        new=$(sha256sum $old | cut -c -64); mv $old $new; sed -i s/$old/$new/g ../manifest.json; sed -i 1s/X// ../../nodes/n1/node.log");
    let error = workspace.schism("replay --exact runs/bad/latest", 255).err;
    assert_has(&error, "the replay diverged");
    let history = workspace.read("runs/bad/latest/history.jsonl");
    let line = history.lines().position(|it| it.contains(": first")).unwrap() + 1;
    assert_has(&error, &format!("history.jsonl differs from line {line} on"));
}

#[test]
#[ignore = "slow tier"]
fn an_interrupted_recording_keeps_its_violation_and_replays() {
    let workspace = prepare();
    workspace.suite("bad", "1h", "false");
    let mut run = Background::start(&workspace, &mut workspace.command("run bad.yaml --record"));
    run.await_output(" 20 ops/s");
    kill(Pid::from_raw(run.process.id().cast_signed()), Signal::SIGINT).unwrap();
    run.finish(1);
    assert_replays(&workspace, "bad", 1);
}

#[test]
#[ignore = "slow tier"]
fn private_files_are_recorded_and_bundled_only_on_request() {
    let (workspace, home) = (prepare(), Workspace::empty());
    shell(&home, "echo private >login; ln -s login .login");
    workspace.suite("good", "200ms", "grep private ~/.login");
    let record = |code| {
        expect(workspace.command("run good.yaml --record").env("HOME", home.path("")), code).err
    };
    assert_has(&record(255), "reads the private file");
    workspace.write("good.yaml", &(workspace.read("good.yaml") + "record: { paths: [~/.login] }"));
    record(0);
    assert_has(
        &workspace.schism("bundle runs/good/latest --recording", 254).err,
        "looks like a secret",
    );
    workspace.schism(
        &format!("bundle runs/good/latest --recording --include {}", home.path(".login").display()),
        0,
    );
}

#[test]
#[ignore = "slow tier"]
fn a_guest_that_runs_out_of_memory_accuses_no_server() {
    let workspace = prepare();
    workspace.suite("large", "200ms", "dd if=/dev/zero of=file bs=1M count=1024");
    let suite = workspace.read("large.yaml") + "record: { memory-mb: 512 }";
    assert_has(&workspace.run_suite(&suite, "--record", 255), "raise `record.memory-mb`");
}

#[test]
#[ignore = "slow tier"]
fn the_guest_offers_what_servers_expect_of_a_machine() {
    require::program("python3");
    let workspace = prepare();
    workspace.write(
        "probe.py",
        "import glob, mmap, os
home = glob.glob('runs/probe/2*/nodes/n1')[0]
for path in ['file', home + '/file']:
    os.write(os.open(path, os.O_CREAT | os.O_RDWR | os.O_DIRECT), mmap.mmap(-1, 4096))
    os.setxattr(path, 'user.name', b'value')
    os.utime(path, (1000, 1000))
mmap.mmap(-1, 8 << 30, mmap.MAP_PRIVATE)
assert open('/proc/sys/kernel/randomize_va_space').read() == '2\\n'
os.system(f'ln -sf file {home}/link')
",
    );
    workspace.suite("probe", "200ms", "python3 probe.py");
    workspace.schism("run probe.yaml --record", 0);
    assert_eq!(
        shell(&workspace, "stat -L -c '%s %Y' runs/probe/latest/nodes/n1/link"),
        "4096 1000\n"
    );
}

#[test]
#[ignore = "slow tier"]
fn gdb_stops_before_a_crash() {
    require::programs(&["redis-server", "redis-cli"]);
    let workspace = prepare();
    let suite = r#"
suite: crash
cluster:
  nodes: 1
  target: { start: [redis-server, --protected-mode, "no", --enable-debug-command, "yes", --crash-log-enabled, "no"], port: 6379, client: redis }
workloads: [{ workload: { register: { read-ratio: 1 } }, clients: 1, rate: 20 }]
phases: { warm-up: 0s, faults: 2s, recovery: 0s, quiesce: 5s }
expect-recovery: false
faults: [{ command: { run: [sh, -c, "redis-cli -h {{ip}} debug panic; true"], at: 1s, lasting: 100ms } }]
"#;
    workspace.run_suite(suite, "--record", 1);
    let commands = "dprintf debugCommand,\"called\\n\"\ninfo breakpoints\nbreak _serverPanic\ncontinue\nbacktrace";
    let printed = debug(&workspace, "runs/crash/latest", commands, 1);
    assert_has(&printed, "stop only if $in_node()");
    assert_has(&printed, "in debugCommand");
}
