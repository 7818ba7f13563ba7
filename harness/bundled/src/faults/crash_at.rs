//! The fault `crash-at`: crashes a node at a named point in its storage code, such as after a log record was written
//! and before it is synced, or after the fsync and before the write is acknowledged.
//!
//! A kill from outside rarely hits such a point, so the harness tells the node's file layer to kill its own process
//! there. The node stays down until the fault ends.
//!
//! With the option `power-loss`, the node also loses its unsynced writes, and its connections must send no FIN or RST.
//! For that, the node only pauses at the point. `poll` notices this, blocks the node's packets, and kills it.
//!
//! Every write reaches the points in the write-ahead log. The other points are reached only when a full memtable is
//! flushed. A short run never fills the default 64 MiB, so these points need a suite with smaller memtables.

use std::fmt;

use faults::power_loss::discard_unsynced;
use faults::prelude::*;
use plan::fault::Point;
use rand::seq::IndexedRandom;
use sandbox::disk::DiskFaultSettings;
use sandbox::process::ExitEvidence;

use crate::target::CRASH_POINTS;

/// The points that a node reaches under any load, whatever the size of its memtables.
const ALWAYS_REACHED: [Point; 3] = [Point::LogTorn, Point::LogWritten, Point::LogSynced];

fault_options! {
    /// Parameters of crashes at a point.
    pub struct CrashSpec {
        /// Where to crash: after writing half a log record, all of it, or syncing it, or at a step of writing a table.
        /// Each crash picks one of these points. Those after `log-synced` need `memtable-bytes`.
        pub points: Vec<Point>,
        /// Whether writes without an fsync are lost too; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub power_loss: bool,
    }
}

/// One planned crash: the node, and the point at which it crashes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Crash {
    node: String,
    point: Point,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    power_loss: bool,
}

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Crash { node, point, power_loss } = self;
        write!(f, "{node}: {point}{}", if *power_loss { ", with power loss" } else { "" })
    }
}

impl_affected!(Crash.node); // Declares which field names the affected node.

/// Carries out one planned crash on the cluster.
pub struct CrashAt {
    crash: Crash,
    /// How often the node had reached a crash point before this fault began.
    crashes_before: u64,
    /// Whether the node pauses (SIGSTOP) at the crash point, so that the harness can simulate a power loss there.
    pauses_at_point: bool,
    /// The exit status of the process, once `poll` has killed it at the crash point.
    exit: Option<ExitEvidence>,
}

impl Fault for CrashAt {
    type Options = CrashSpec;
    type Act = Crash;
    type Nemesis = CrashAt;

    const INFO: FaultInfo = FaultInfo {
        name: "crash-at",
        about: "A node crashes at a given point, such as before an fsync, and is restarted with \
            its data when the fault ends.",
        evidence: "the wait status, and how often the node reached the point",
        example: "crash-at: { points: [log-written, log-synced], every: 3s, lasting: 500ms }",
        requires: &[CRASH_POINTS],
        tags: &[FaultTag::ReservesNodes, FaultTag::InterceptsDisk],
        // `schism explore`, the random search for failures, picks from these: (label, weight, options in YAML).
        explore_presets: &[
            (
                "crash in the log",
                2,
                "points: [log-torn, log-written, log-synced], every: 600ms, lasting: 300ms",
            ),
            (
                "crash in a flush or merge",
                2,
                "points: [table-synced, manifest-synced, manifest-renamed, log-removed], power-loss: true, every: 500ms, lasting: 600ms",
            ),
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &CrashSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if spec.points.is_empty() {
            return Err(invalid_key(path, "points", "names no point"));
        }
        let is_unreachable =
            |point| suite.cluster.memtable_bytes.is_none() && !ALWAYS_REACHED.contains(point);
        if let Some(index) = spec.points.iter().position(is_unreachable) {
            let path = [path, &["points".into(), index.into()]].concat();
            return Err(ValidationError::at(&path, "is a crash point that no node reaches within a run").help(
                "memtables are flushed at 64 MiB, unless `cluster` has `memtable-bytes` (16000, for example)",
            ));
        }
        Ok(())
    }

    fn draw(spec: &CrashSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let power_loss = spec.power_loss;
        let victims = spec.common().choose_nodes(cx, rng).into_iter();
        let crash = |node| {
            let point = *spec.points.choose(rng)?;
            Some(cx.for_whole_window(Crash { node, point, power_loss }))
        };
        victims.filter_map(crash).collect()
    }

    fn describe_act(act: &Crash) -> ActInfo {
        ActInfo::new(act, act.to_string())
    }

    fn nemesis(crash: Crash) -> CrashAt {
        CrashAt { crash, crashes_before: 0, pauses_at_point: false, exit: None }
    }
}

#[async_trait]
impl Nemesis for CrashAt {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let mut disk = cx.cluster.disk(&self.crash.node)?;
        self.crashes_before = disk.fault_counts()?.crashes;
        self.pauses_at_point = disk.set_pause_at_crash_point(self.crash.power_loss)?;
        let crash_at = Some(self.crash.point);
        disk.set_faults(cx.fault, &DiskFaultSettings { crash_at, ..DiskFaultSettings::default() })
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let mut disk = cx.cluster.disk(&self.crash.node)?;
        let must_kill_at_point = self.pauses_at_point && self.exit.is_none();
        if must_kill_at_point && disk.fault_counts()?.crashes > self.crashes_before {
            self.exit = disk.cancel_crash(cx.fault, /* cuts_power */ true).await?;
        }
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        let Crash { node, power_loss, .. } = &self.crash;
        let exit = cx.cluster.disk(node)?.cancel_crash(cx.fault, self.pauses_at_point).await?;
        let exit = exit.or(self.exit);
        let reached =
            cx.cluster.disk(node)?.fault_counts()?.crashes.saturating_sub(self.crashes_before);
        cx.evidence.set_effective(exit.is_some() && reached > 0);
        cx.evidence.note("times it got there", reached);
        let Some(exit) = exit else {
            let is_running = cx.cluster.is_running(node);
            cx.evidence.note("exit", if is_running { "it ran on" } else { NOT_RUNNING });
            return Ok(Healed::Done);
        };
        cx.evidence.note("exit", exit.to_string());
        if *power_loss {
            let lost = discard_unsynced(&mut cx, node)?;
            cx.evidence.note("without power", lost);
        }
        Healed::restart(std::slice::from_ref(node), cx.cluster).await
    }
}

#[cfg(test)]
mod tests {
    use plan::suite::STORE_SUITES;

    use super::*;

    fn read(points: &str) -> Result<Suite, String> {
        read_with("", points)
    }

    fn read_with(of_cluster: &str, points: &str) -> Result<Suite, String> {
        let smoke =
            STORE_SUITES[0].text.replacen("cluster:\n", &format!("cluster:\n{of_cluster}"), 1);
        let (above, _) = smoke.split_once("faults:\n").expect("it has faults");
        let fault = format!("crash-at: {{ points: {points}, every: 3s, lasting: 1s }}");
        let text = format!("{above}faults:\n  - {fault}\n");
        Suite::parse("crashes.yaml", &text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_point_that_no_run_gets_to_is_refused() {
        assert!(read("[log-torn, log-written, log-synced]").is_ok());
        let refused = read("[log-torn, manifest-renamed]").expect_err("it is never reached");
        assert!(
            refused.contains("faults[0].crash-at.points[1]: is a crash point that no"),
            "{refused}"
        );
        assert!(read_with("  memtable-bytes: 16000\n", "[log-torn, manifest-renamed]").is_ok());
        assert!(read("[]").expect_err("there is none").contains("names no point"));
    }
}
