//! Tests servers in container images, with an image of Redis that the test assembles.

use serde_json::json;

use super::{Workspace, assert_has, assert_refused, history, require, suite};
use crate::workspace::expect;

/// Writes `image.tar` as `docker save` would.
pub(crate) const ASSEMBLE: &str = r#"
mkdir -p root/bin root/data/seed image
for name in sh redis-server redis-cli; do
    cp "$(command -v $name)" root/bin
    for library in $(ldd "$(command -v $name)" | grep -o '/[^ ]*'); do
        case $library in */ld-*) cp --parents "$library" root ;; *) cp "$library" root/bin ;; esac
    done
done
ln root/bin/redis-server root/bin/redis-check-aof
# Redis does not start on a log that ends in zeros.
echo 'echo y | redis-check-aof --fix /data/appendonlydir/appendonly.aof.manifest
test -d /data/seed && test -z "$OF_THE_MACHINE" && echo "start $HOSTNAME" >>/starts && exec redis-server "$@"' >root/entry
tar -cf image/layer.tar -C root .
cd image
digest() { sha256sum "$1" | cut -c -64; }
cat >config <<END
{ "os": "linux", "architecture": "$(uname -m)", "rootfs": { "diff_ids": ["sha256:$(digest layer.tar)"] },
  "config": { "Entrypoint": ["sh", "/entry", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync"],
    "StopSignal": "SIGINT", "Cmd": ["always"], "Env": ["LD_LIBRARY_PATH=/bin"], "WorkingDir": "/data", "Volumes": { "/data": {}, "/logs": {} } } }
END
echo "[{ \"Config\": \"$(digest config).json\", \"Layers\": [\"layer.tar\"] }]" >manifest.json
mv config "$(digest config).json"
tar -cf ../image.tar .
"#;

pub(crate) const SUITE: &str = r#"
suite: test
cluster: { nodes: 1, target: { image: image.tar, port: 6379, client: redis } }
workloads: [{ workload: { set: {} }, clients: 2, rate: 100 }]
phases: { warm-up: 2s, faults: 7s, recovery: 1s, quiesce: 60s }
faults:
  - clock: { skews: [{ offset: { by: 1h } }], at: 0s, lasting: 1s }
  - power-loss: { at: 1500ms, lasting: 100ms }
  - command:
      run: ["{{exec}}", sh, -c, 'while read it; do printf "$it, "; done </starts; redis-cli -h localhost ping']
      at: 6s
      lasting: 1s
"#;

#[test]
#[ignore = "slow tier"]
fn a_server_in_an_image_has_the_clock_and_the_disk_of_its_node() {
    require::target(&["redis-server", "redis-cli"]);
    require::fuse();
    let here = Workspace::new();
    expect(here.program("sh").args(["-ec", ASSEMBLE]), 0);
    let run = |keys: &str, code| {
        here.write(
            "suite.yaml",
            &SUITE.replace("client: redis", &format!("client: redis, {keys}")),
        );
        let mut command = here.command("run suite.yaml --seed 1");
        expect(
            command.env("XDG_CACHE_HOME", here.path("a cache, too")).env("OF_THE_MACHINE", "1"),
            code,
        )
    };
    assert_has(&run("", 0).err, "unpack  image.tar");
    assert_has(&history(&here), "start n1, start n1, PONG");
    assert_has(&here.read("runs/test/latest/nodes/n1/node.log"), "Received SIGINT");
    let without_fsync = run("start: ['{{entrypoint}}', 'no']", 1);
    assert_has(&without_fsync.out, "lost");
    assert!(!without_fsync.err.contains("unpack"));
    run("start: ['{{entrypoint}}', 'no', --dir, /tmp]", 2);
    assert_has(&history(&here), "n1 recovered from /tmp/appendonly");
    assert_has(&run("start: [ls]", 255).err, "no program ls in the image");
}

#[test]
#[ignore = "slow tier"]
fn a_server_in_an_image_is_checked_on_its_crash_states() {
    require::target(&["redis-server", "redis-cli"]);
    require::fuse();
    let here = Workspace::new();
    expect(here.program("sh").args(["-ec", ASSEMBLE]), 0);
    for (fsync, code, text) in [("always", 0, "systematic states"), ("no", 1, "lost `write")] {
        here.write(
            "suite.yaml",
            &SUITE.replace("port:", &format!("start: ['{{{{entrypoint}}}}', '{fsync}'], port:")),
        );
        let mut command = here.command("crash-points suite.yaml --depth 1 --no-call-stacks --window 100ms --jobs 2 --accept-first-start-failures");
        assert_has(&expect(command.env("XDG_CACHE_HOME", here.path("cache")), code).out, text);
    }
}

#[test]
#[ignore = "slow tier"]
fn all_volumes_get_the_files_of_the_image_again_after_a_wipe() {
    require::target(&["redis-server", "redis-cli"]);
    let mut suite = suite(2, "", "wipe: { nodes: [n1], at: 0s, lasting: 500ms }");
    let target = &mut suite["cluster"]["target"];
    (target["image"], target["volume"], target["port"]) =
        (json!("image.tar"), json!("/own"), json!(6379));
    target["start"] = super::shell(
        ": > /own/file; test -e {{data}}/file; echo >> /data/seed/starts; exec sh /entry",
    );
    let here = super::prepare(&suite);
    expect(here.program("sh").args(["-ec", ASSEMBLE]), 0);
    expect(here.command("run suite.yaml").env("XDG_CACHE_HOME", here.path("cache")), 0);
    assert_eq!(here.read("runs/test/latest/nodes/n1/data/volume-data/seed/starts"), "\n");
}

#[test]
fn keys_for_images_need_an_image() {
    let mut suite = suite(1, "", "");
    suite["cluster"]["target"]["start"] = json!(["{{entrypoint}}"]);
    assert_refused(&suite, "there is no value `entrypoint`");
    suite["cluster"]["target"]["volume"] = json!("/data");
    assert_refused(&suite, "has no effect without `image`");
}
