//! Measures the commands that handle whole runs, each on two inputs a factor of ten apart.
//!
//! The cost is that of the command and of all its nodes, as GNU `time` reports it.

use std::path::{Path, PathBuf};
use std::process::Command;

use checker::Verdict;

use crate::report::{Cell, Cost};

/// The commands in the order in which they run. `SIZE` stands for the size, which is 1 or 10.
const COMMANDS: [(&str, &str); 6] = [
    ("planning", "run long-SIZE.yaml --plan-only --seed 1"),
    ("run", "run busy-SIZE.yaml --seed 1 --results results-SIZE --keep all"),
    ("report", "report results-SIZE/busy/seed-1"),
    ("logs", "logs results-SIZE/busy/seed-1 --operations"),
    ("merge", "merge shards-SIZE --results merged-SIZE"),
    ("shrink", "shrink stale-SIZE/stale/latest --times 1 --time-limit 20s"),
];

const BUSY_SUITE: &str = "
suite: busy
cluster: { nodes: 3, sync: never, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: {} }, clients: 32 }]
phases: { warm-up: 0s, faults: SIZEs, recovery: 0s, quiesce: 10s }
";

const LONG_SUITE: &str = "
suite: long
cluster: { nodes: 5, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: {} }, clients: 5 }]
phases: { warm-up: 0s, faults: SIZEh, recovery: 0s, quiesce: 10s }
faults:
  - partition: { shapes: [halves], every: 2s, lasting: 1s }
  - kill: { every: 2s, lasting: 1s }
  - pause: { every: 2s, lasting: 1s }
";

/// Quorums that do not overlap return stale values during a partition.
const STALE_SUITE: &str = "
suite: stale
cluster: { nodes: 3, sync: never, keyspaces: { register: { policy: lww, n: 3, r: 1, w: 1 } } }
workloads: [{ workload: { register: { checkers: [linearizability] } }, clients: 6, rate: SIZE00 }]
phases: { warm-up: 500ms, faults: 2s, recovery: 500ms, quiesce: 10s }
faults: [{ partition: { shapes: [isolate], at: 0s, lasting: 2s } }]
";

/// The number of shards that `merge` reads at the smaller size.
const SHARDS: usize = 100;

struct Workspace<'a> {
    program: &'a Path,
    directory: PathBuf,
}

/// Returns a cell for each command of `program`.
pub(crate) fn measure(program: &Path) -> Vec<Cell> {
    let directory = std::env::temp_dir().join(format!("schism-cliffs-{}", std::process::id()));
    std::fs::create_dir(&directory).unwrap();
    let workspace = Workspace { program: &program.canonicalize().unwrap(), directory };
    let cells = COMMANDS.map(|(name, command)| {
        let [small, large] = [1, 10].map(|size| {
            workspace.prepare(name, size);
            workspace.execute(command, size)
        });
        Cell { job: name.to_owned(), shape: None, small, large: Some(large) }
    });
    std::fs::remove_dir_all(workspace.directory).unwrap();
    cells.into()
}

impl Workspace<'_> {
    /// Creates the input of the command `name`, unless an earlier command has left it.
    fn prepare(&self, name: &str, size: usize) {
        let write_suite = |suite: &str, text: &str| {
            let text = text.replace("SIZE", &size.to_string());
            std::fs::write(self.directory.join(format!("{suite}-{size}.yaml")), text).unwrap();
        };
        match name {
            "planning" => write_suite("long", LONG_SUITE),
            "run" => write_suite("busy", BUSY_SUITE),
            "merge" => {
                for shard in 0..SHARDS * size {
                    let copy = self.directory.join(format!("shards-{size}/{shard}"));
                    std::fs::create_dir_all(&copy).unwrap();
                    let record = self.directory.join("results-1/batch.json");
                    std::fs::copy(record, copy.join("batch.json")).unwrap();
                }
            }
            "shrink" => {
                write_suite("stale", STALE_SUITE);
                self.execute("run stale-SIZE.yaml --seed 1 --runs stale-SIZE", size);
            }
            _ => {}
        }
    }

    fn execute(&self, command: &str, size: usize) -> Cost {
        let command = command.replace("SIZE", &size.to_string());
        let output = Command::new("time")
            .args(["-f", "%U %S %M"])
            .arg(self.program)
            .args(command.split(' '))
            .current_dir(&self.directory)
            .output()
            .expect("GNU time is installed");
        let stderr = String::from_utf8_lossy(&output.stderr);
        let verdict = match output.status.code() {
            Some(0) => Verdict::Valid,
            Some(1) => Verdict::Invalid,
            Some(2) => Verdict::Unknown,
            _ => panic!("`{command}` failed: {stderr}"),
        };
        let usage = stderr.lines().last().unwrap().split(' ').map(|it| it.parse().unwrap());
        let [user, system, kilobytes]: [f64; 3] = usage.collect::<Vec<_>>().try_into().unwrap();
        Cost { verdict, reason: String::new(), seconds: user + system, megabytes: kilobytes / 1e3 }
    }
}
