//! Damages the data of a node while it is down, starts the node on it, and replaces the disk at the
//! end.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::plan::fault::Rot;

/// A disk that is damaged, and later replaced.
pub(super) struct Damage {
    rot: Rot,
    owns_kill: bool,
    /// Whether there was anything to damage.
    is_damaged: bool,
}

impl Damage {
    pub(super) fn new(rot: Rot) -> Damage {
        Damage { rot, owns_kill: false, is_damaged: false }
    }

    fn node(&self) -> &[String] {
        std::slice::from_ref(&self.rot.node)
    }
}

impl FaultAction for Damage {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let exit = to.cluster.kill(self.node()).await?.into_values().next().flatten();
            self.owns_kill = exit.is_some();
            let told = exit.map_or_else(|| NOT_RUNNING.to_owned(), |exit| exit.to_string());
            to.evidence.note("exit", told);
            if self.owns_kill {
                let damage = to.cluster.damage(to.fault, &self.rot)?;
                self.is_damaged = damage.is_some();
                to.evidence.has_bitten(self.is_damaged);
                to.evidence.note("damaged", damage.unwrap_or_else(|| "nothing".to_owned()));
                to.cluster.start_again(self.node()).await?;
            }
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if !self.owns_kill {
                return Ok(Healed::Over);
            }
            if !self.is_damaged {
                // The node was started on an undamaged disk. If it has ended since, that is a crash
                // of the store.
                return Ok(Healed::Started(self.node().to_vec()));
            }
            let ran_on = to.cluster.kill(self.node()).await?.into_values().any(|it| it.is_some());
            let found = if ran_on { "it ran on" } else { "it refused to go on" };
            to.evidence.note("on the damaged disk", found);
            to.cluster.erase(&self.rot.node)?;
            Healed::start_again(self.node(), to.cluster).await
        })
    }
}
