//! The `clock` fault: skews the wall clock of a node. The skew persists if the node is killed and restarted.
//!
//! The fault records *evidence* that the skew took effect. It asks the bundled store (schism's own database) for its
//! time repeatedly, because one reading could miss the skew: a drift is small at first, a strobe (a clock that flips
//! back and forth) may be correct just then, and the node may be down. Other servers do not report their time, so the
//! fault counts how often they read the skewed clock.

use std::time::Instant;

use cluster::clocks::{SkewSlot, TimedReading};
use cluster::tasks::JoinHandle;
use plan::skew::Skew;
use plan::suite::yaml_path;
use sandbox::clock::SKEWS_MAX;
use tokio::time::timeout;

use super::prelude::*;

fault_options! {
    /// Parameters of clock faults.
    pub struct ClockSpec {
        /// The kinds of skew, with signed durations; one is chosen each time. They are `offset: { by }`, `jump: {
        /// by, after }`, `drift: { ppm }` and `strobe: { by, back-to, every }`.
        pub skews: Vec<Skew>,
    }
}

/// One planned injection (an *act*): a clock skew on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ClockSkewAct {
    node: String,
    skew: Skew,
}

impl_affected!(ClockSkewAct.node);

/// The `clock` fault, and the state of one active skew.
pub struct Clock {
    act: ClockSkewAct,
    /// Identifies this skew among those of the node's clock. `None` if the skew was not applied.
    slot: Option<SkewSlot>,
    /// The pending request for the node's time.
    pending_reading: Option<JoinHandle<Result<TimedReading>>>,
    /// Whether the harness counts how often the server reads its clock, instead of asking it for the time.
    counts_server_reads: bool,
    start: Instant,
}

impl Fault for Clock {
    type Options = ClockSpec;
    type Act = ClockSkewAct;
    type Nemesis = Clock;

    const INFO: FaultInfo = FaultInfo {
        name: "clock",
        about: "Clock skew: a node's wall clock is offset, jumps, drifts or strobes. Monotonic \
            time, the clocks of other nodes and the machine's clock are unaffected. The skews of \
            overlapping faults add up, at most 16 on a node. They overlap only through a scenario or \
            `schism ctl`, because other entries choose a node whose clock is right.",
        evidence: "the time that the node reports, at the beginning and at the end, without the \
            skews of other faults; for an external target, how many times its server read this skew",
        example: "clock: { skews: [{ offset: { by: -2s } }, { drift: { ppm: 100000 } }], every: 2s, lasting: 1s }",
        tags: &[FaultTag::SkewsClock],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[(
            "clock skew",
            4,
            "skews: [{ offset: { by: -1h } }, { offset: { by: 1h } }, { strobe: { by: 300ms, every: 20ms } }], every: 300ms, lasting: 600ms",
        )],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &ClockSpec, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        if spec.skews.is_empty() {
            return Err(invalid_key(path, "skews", "must list at least one skew")
                .help("skews: [{ offset: { by: -2s } }, { drift: { ppm: 100000 } }]"));
        }
        for (number, skew) in spec.skews.iter().enumerate() {
            let is_too_late = matches!(skew, Skew::Jump { after, .. } if *after >= spec.lasting);
            if is_too_late || skew.is_none() {
                let path = [path, yaml_path!["skews", number]].concat();
                let message = "does not skew the clock while the fault is active";
                return Err(ValidationError::at(&path, message));
            }
        }
        Ok(())
    }

    /// Avoids nodes that another clock fault skews at the same time. A fault aimed at the leader could hit any node, so
    /// it conflicts with every overlapping clock fault.
    fn draw(spec: &ClockSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let candidates = &cx.suite.nodes_or_all(&spec.nodes);
        let is_skewed = |node: &String| {
            cx.overlapping.iter().any(|other| {
                let is_any_node = cx.follows_leader || other.leader.is_some();
                other.act.data::<Clock>().is_some_and(|clock| is_any_node || clock.node == *node)
            })
        };
        let skew = spec.skews[rng.random_range(0..spec.skews.len())].clone();
        let wanted = spec.at_once.count_among(candidates.len());
        let unskewed = shuffled(candidates, rng).into_iter().filter(|node| !is_skewed(node));
        let act = |node| cx.for_whole_window(ClockSkewAct { node, skew: skew.clone() });
        let acts: Vec<_> = unskewed.take(wanted).map(act).collect();
        if acts.len() == wanted { acts } else { Vec::new() }
    }

    fn describe_act(act: &ClockSkewAct) -> ActInfo {
        ActInfo::new(act, format!("{}: {}", act.node, act.skew))
    }

    fn nemesis(act: ClockSkewAct) -> Clock {
        Clock {
            act,
            slot: None,
            pending_reading: None,
            counts_server_reads: false,
            start: Instant::now(),
        }
    }
}

/// How long `heal` waits for the pending clock reading. It is short, because the fault schedule is blocked meanwhile.
const LAST_READING_TIMEOUT: Duration = Duration::from_millis(20);

const SKEW_NOT_READ: &str = "a clock fault did not reach the server: no process on the target's `port` got a skewed \
    time from the C library or the vDSO. The server did not read its wall clock during the fault, or reads it by direct \
    system calls; lengthen the fault, check `port`, or remove the fault";

/// Returns the most by which `skew` has put the clock ahead of real time, after being active for `time`.
fn max_ahead_ms(skew: &Skew, time: Duration) -> u64 {
    let micros = match *skew {
        Skew::Offset { by } | Skew::Jump { by, .. } => by.as_micros(),
        Skew::Strobe { by, back_to, .. } => by.max(back_to).as_micros(),
        Skew::Drift { ppm } => i128::from(ppm) * (time.as_millis().cast_signed() + 1) / 1_000,
    };
    u64::try_from(micros.max(0).cast_unsigned().div_ceil(1_000)).unwrap_or(u64::MAX)
}

impl Clock {
    /// Records the pending clock reading as evidence, if it finishes within `limit`.
    async fn record_clock_reading(
        &mut self,
        slot: SkewSlot,
        limit: Duration,
        cx: &mut FaultContext<'_>,
    ) -> Result<()> {
        let Some(reading) = &mut self.pending_reading else { return Ok(()) };
        let Ok(task_result) = timeout(limit, reading).await else { return Ok(()) };
        self.pending_reading = None;
        // The node may be killed or paused. A later reading will succeed.
        let Ok(Ok(all_skews)) = task_result else { return Ok(()) };
        // The skews of overlapping faults add up, so subtract the others.
        let measured = cx.cluster.clock(&self.act.node)?.isolate_skew(&all_skews, slot)?;
        let is_first = cx.evidence.notes().is_empty();
        cx.evidence
            .note(if is_first { "clock at first" } else { "clock at last" }, measured.to_string());
        let was_skewed = cx.evidence.shows_effect();
        cx.evidence.set_effective(was_skewed || measured.is_wrong());
        Ok(())
    }

    /// Records how often an external server has read a skewed time, and the likely reason if it never has.
    fn record_skewed_reads(&self, slot: SkewSlot, cx: &mut FaultContext<'_>) -> Result<()> {
        let node = &self.act.node;
        let failure = cx.cluster.clock(node)?.patch_vdso()?;
        let Some(reads) = cx.cluster.clock(node)?.skewed_call_count(slot)? else { return Ok(()) };
        cx.evidence.set_effective(reads > 0);
        cx.evidence.note("wrong times shown", reads);
        if reads == 0 {
            let why =
                failure.map(|it| format!("a clock fault failed to patch the server's vDSO: {it}"));
            let why = why.as_deref().unwrap_or(SKEW_NOT_READ);
            cx.evidence.note(FaultWindow::REASON, why);
            cx.evidence.note_unchecked(why);
        }
        Ok(())
    }
}

#[async_trait]
impl Nemesis for Clock {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let ClockSkewAct { node, skew } = &self.act;
        self.slot = cx.cluster.clock(node)?.add_skew(skew)?;
        let Some(slot) = self.slot else {
            let why = format!("{node} already had {SKEWS_MAX} clock faults, which is the limit");
            cx.evidence.note(FaultWindow::REASON, why);
            return Ok(());
        };
        self.counts_server_reads = cx.cluster.clock(node)?.skewed_call_count(slot)?.is_some();
        if !self.counts_server_reads {
            self.pending_reading = Some(cx.cluster.clock(node)?.read()?);
        }
        Ok(())
    }

    async fn poll(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        let Some(slot) = self.slot else { return Ok(()) };
        self.record_clock_reading(slot, Duration::ZERO, &mut cx).await?;
        if self.counts_server_reads {
            cx.cluster.clock(&self.act.node)?.patch_vdso()?;
        } else if self.pending_reading.is_none() {
            self.pending_reading = Some(cx.cluster.clock(&self.act.node)?.read()?);
        }
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        let Some(slot) = self.slot else { return Ok(Healed::Done) };
        self.record_clock_reading(slot, LAST_READING_TIMEOUT, &mut cx).await?;
        self.record_skewed_reads(slot, &mut cx)?;
        if cx.evidence.notes().is_empty() {
            cx.evidence.note("clock", "not read: the node never answered");
            cx.evidence.note_unchecked("a clock fault was not confirmed: its node never answered");
        }
        let ClockSkewAct { node, skew } = &self.act;
        cx.cluster.clock(node)?.remove_skew(slot)?;
        let lasted = self.start.elapsed();
        let own_ahead_ms = max_ahead_ms(skew, lasted);
        if own_ahead_ms > 0 {
            // The checker needs a bound on the total skew. Of overlapping faults, the first to end can sum all skews.
            let others_ms =
                cx.cluster.clock(node)?.others_ahead_micros(slot, lasted)?.div_ceil(1_000);
            cx.evidence.note(FaultWindow::AHEAD_MS, own_ahead_ms.saturating_add(others_ms));
        }
        Ok(Healed::Done)
    }
}
