//! The interface between the scheduler and an active fault.
//!
//! Each *act* (planned injection of a fault) gets its own [`Nemesis`], which injects it, heals it and records
//! *evidence*: measurements that show that it took effect.

mod evidence;
mod links;
mod on_disk;

use anyhow::Result;
use async_trait::async_trait;
use cluster::Cluster;
pub use evidence::{Evidence, NOT_RUNNING, millis};
pub use links::measure_links;
pub(crate) use links::measure_wan;
use on_disk::DiskFaultVerifier;
use plan::fault::{Act, Fault, FaultKind, FaultTag};
use plan::registry;
use plan::scenario::Scenario;

/// One injection of a fault while it is applied to a cluster, like Jepsen's `Nemesis`.
///
/// The scheduler calls `inject`, then `poll` repeatedly, then `heal`, whose result [`Healed`] says what follows. A
/// fault that repeats an action does so in `poll`. It must stop at `heal`, because other faults may then use its nodes.
#[async_trait]
pub trait Nemesis: Send + 'static {
    /// Applies the fault to the cluster.
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()>;
    /// Continues the fault. Called every few dozen milliseconds while it is active.
    async fn poll(&mut self, _: FaultContext<'_>) -> Result<()> {
        Ok(())
    }
    /// Ends the fault.
    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed>;
    /// Whether the work that `heal` reported as [`Healed::StillRunning`] has finished. `poll` is called until it has.
    fn is_over(&self) -> bool {
        true
    }
    /// Returns the state of the fault between `inject` and `heal`.
    fn progress(&self) -> FaultProgress {
        FaultProgress::Active
    }

    /// Records evidence from the nodes that [`heal`](Nemesis::heal) restarted, once all of them answer again.
    async fn measure(&mut self, _: FaultContext<'_>) -> Result<()> {
        Ok(())
    }

    /// Called instead of [`Nemesis::measure`] if the restarted nodes do not answer in time. They may yet recover.
    fn give_up(&mut self, _: FaultContext<'_>) -> Result<()> {
        Ok(())
    }
}

/// How far an injected fault has got.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FaultProgress {
    /// The injection is still in progress, such as a running command or membership change.
    Applying,
    /// The fault is in effect, and stays so until it is healed.
    Active,
    /// It has done its work, and has nothing to undo.
    Complete,
}

/// Returns the registry entry of the fault `F`, with a function that creates its nemesis. The registry's crate does not
/// know the trait `Nemesis`, so that function wraps it in a `Box<dyn Any>`, which `nemesis_of` unwraps.
pub const fn kind<F: Fault<Nemesis: Nemesis>>() -> FaultKind {
    FaultKind::new::<F>(|act| {
        let data = act.data::<F>().expect("the act was looked up by its kind");
        Box::new(Box::new(F::nemesis(data.clone())) as Box<dyn Nemesis>)
    })
}

/// The registry entry for scenarios (scripted sequences of faults). They have no nemesis: the scheduler runs the steps.
pub const SCENARIO: FaultKind = FaultKind::new::<Scenario>(|_| Box::new(()));

/// Returns the nemesis for `act`, which must not be a scenario. Disk faults get a wrapper that verifies their effect.
pub(crate) fn nemesis_of(act: &Act) -> Box<dyn Nemesis> {
    let kind = registry::find_fault(act.kind()).expect("every act is of a registered kind");
    let nemesis = *(kind.nemesis)(act).downcast().expect("the kind is from `kind`");
    // These faults alter a node's file operations, or erase its data. Their *reserved* nodes are those they control.
    if act.has_tag(FaultTag::InterceptsDisk) || act.has_tag(FaultTag::LosesDisk) {
        return Box::new(DiskFaultVerifier { nemesis, nodes: act.reserved_nodes().to_vec() });
    }
    nemesis
}

/// The arguments of every call to a [`Nemesis`].
pub struct FaultContext<'a> {
    /// The ID of this injection, by which the network distinguishes the partitions of different faults.
    pub fault: u64,
    /// The cluster into which the fault is injected.
    pub cluster: &'a mut Cluster,
    /// Where the fault records its measurements.
    pub evidence: &'a mut Evidence,
}

/// What remains to be done after a fault was healed.
pub enum Healed {
    /// The fault has ended, and there is nothing to wait for.
    Done,
    /// These nodes were just restarted. The scheduler waits for them in the background, so other faults begin on time.
    Started(Vec<String>),
    /// The fault's work, such as a membership change, is still running. It is polled until [`Nemesis::is_over`].
    StillRunning,
}

impl Healed {
    /// Starts `nodes` again, if there are any.
    pub async fn restart(nodes: &[String], cluster: &mut Cluster) -> Result<Healed> {
        if nodes.is_empty() {
            return Ok(Healed::Done);
        }
        cluster.restart(nodes).await?;
        Ok(Healed::Started(nodes.to_vec()))
    }
}
