//! Tests changes of user and owners of files: as root, with subordinate ids, and with a single id.

use std::process::{Command, Stdio};

use super::{ASSEMBLE, IDLE, Project};
use crate::require;
use crate::users::NOBODY;
use crate::workspace::{assert_has, expect};

/// Adds a private directory of the user `db` to the image.
const OWNED_DIRECTORY: &str = "
mkdir -m 2700 data && echo seeded >data/file && chmod 600 data/file
tar -rf image/layer.tar --owner 999 --group 50 data
cd image";

/// Drops root and runs itself again, as the entrypoints of official images do. `sh` is last on `PATH`.
const ENTRYPOINT: &str = r#"
[ $(id -u) != 0 ] || exec setpriv --reuid=db --regid=999 --clear-groups sh $0 "$@"
exec "$@""#;

const SERVER: &str = r#"set -e
cd /data
mkdir -p private open && : >private/file && : >program
chmod 700 private; chmod 777 open; chmod 6755 program
echo "$(id -u) $(cat file) in $(stat -c %u:%g private/file), /etc of $(stat -c %u /etc)"
: >/dev/shm/ready
while echo 1 >>table; do sleep 0.1; done"#;

const SERVICES: &str = "
  db:
    <<: *shell
    command: ['/tools/entrypoint /tools/server & wait']
    healthcheck: { test: /tools/entrypoint cat /dev/shm/ready }
    volumes: [./tools:/tools:ro, /data]
  peer: *shell";

/// Runs its arguments as `nobody`, with the file `subids` and a usable `/dev/fuse`, in a private mount namespace.
const AS_NOBODY: &str = r#"
for kind in uid gid; do [ ! -e /etc/sub$kind ] || mount --bind subids /etc/sub$kind; done
mkdir devices && mount -t tmpfs tmpfs devices && mknod -m 666 devices/fuse c 10 229
mount --bind devices/fuse /dev/fuse
find . -xdev ! -name schism -exec chown -h 65534:65534 {} +
umask 077
exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@""#;

const SUBORDINATE_IDS: &str = "nobody:700000:65536\n";
const REAL_USERS: &str = "999 seeded in 999:50, /etc of 0\n";

fn project(fault: &str) -> Project {
    require::root();
    require::fuse();
    require::programs(&["setpriv"]);
    let project = Project::with_image(
        &ASSEMBLE
            .replace("chown id", "chmod chown id mkdir setpriv stat")
            .replace("\ncd image", OWNED_DIRECTORY),
    );
    project.services(IDLE, SERVICES);
    project.0.script("tools/entrypoint", ENTRYPOINT);
    project.0.script("tools/server", SERVER);
    project.0.script("tests/main/parallel_driver_pass", "true");
    expect(project.0.program("chmod").args(["-R", "a+rX", "tools"]), 0);
    project.edit_suite("kill", fault);
    project
}

/// Returns the command that runs the suite as `nobody` with these subordinate ids, or else as root.
fn run(project: &Project, subordinate_ids: Option<&str>) -> Command {
    let mut command = project.0.program("env");
    if let Some(lines) = subordinate_ids {
        require::namespaces_for(NOBODY);
        if !lines.is_empty() {
            require::programs(&["newuidmap", "/etc/subuid", "/etc/subgid"]);
        }
        project.0.write("subids", lines);
        command.args(["unshare", "--mount", "sh", "-ec", AS_NOBODY, "sh"]);
    }
    command.args(["./schism", "run", "suite.yaml", "--seed", "1"]);
    command.env("HOME", project.0.path("")).env_remove("XDG_CACHE_HOME");
    command
}

/// Lists the files of runs that `owner` does not own, that others may write, or that set an id.
fn unsafe_files(project: &Project, owner: u32) -> String {
    let arguments = format!("runs ! -uid {owner} -o ! -type l -perm /6002");
    expect(project.0.program("find").args(arguments.split(' ')), 0).out
}

#[test]
#[ignore = "slow tier"]
fn users_are_real_for_root_also_on_a_wiped_disk() {
    let project = project("wipe");
    expect(&mut run(&project, None), 0);
    assert_eq!(project.log("db"), REAL_USERS.repeat(2));
    assert_eq!(unsafe_files(&project, 0), "");
}

#[test]
#[ignore = "slow tier"]
fn users_are_real_with_subordinate_ids_also_after_a_power_loss() {
    let project = project("power-loss");
    expect(&mut run(&project, Some(SUBORDINATE_IDS)), 0);
    assert_eq!(project.log("db"), REAL_USERS.repeat(2));
    assert_eq!(unsafe_files(&project, NOBODY), "");
}

#[test]
#[ignore = "slow tier"]
fn with_a_single_id_a_change_of_user_reaches_the_next_program() {
    for fault in ["kill", "power-loss"] {
        let project = project(fault);
        assert_has(&expect(&mut run(&project, Some("")), 0).both(), "/etc/subuid");
        assert_eq!(project.log("db"), "999 seeded in 999:999, /etc of 999\n".repeat(2));
        assert_eq!(unsafe_files(&project, NOBODY), "");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_killed_run_returns_its_files_to_the_user() {
    let project = project("kill");
    project.edit_suite("warm-up: 500ms", "warm-up: 5m");
    let mut child = run(&project, Some(SUBORDINATE_IDS)).stdout(Stdio::piped()).spawn().unwrap();
    let await_server = "until [ -e runs/test/[0-9]*/nodes/db/data/*/table ]; do sleep 0.1; done; stat -c %a runs/test/[0-9]*/nodes";
    let mode = project.0.program("timeout").args(["120", "sh", "-c", await_server]).output();
    child.kill().unwrap();
    // The run's init keeps the output open until it has finished.
    child.wait_with_output().unwrap();
    assert_eq!(mode.unwrap().stdout, b"700\n");
    assert_eq!(unsafe_files(&project, NOBODY), "");
}
