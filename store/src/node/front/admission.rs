//! Refuses commands under overload. A command is admitted or refused as a whole, and together with those
//! that its connection runs concurrently, so a client is never refused because of its own requests.

use resp::Reply;
use tokio::sync::Semaphore;
use tokio::task::yield_now;

use super::ClientHandler;
use crate::client::command::{Command, Touched};
use crate::peer::traffic::Class;

/// A command with more keys is judged by the first ones.
const KEYS_MAX: usize = 16;
const REFUSALS_PER_ROUND: usize = 4;

/// Limits the refusals in each round of the event loop. That delays none while the node has CPU time to spare.
/// Otherwise it keeps refusals, and the retries that follow them, from displacing the admitted requests.
pub(in crate::node) struct RefusalTurns(Semaphore);

impl Default for RefusalTurns {
    fn default() -> RefusalTurns {
        RefusalTurns(Semaphore::new(REFUSALS_PER_ROUND))
    }
}

impl ClientHandler {
    /// Executes those of `commands` that would not wait too long, and refuses the others.
    pub(super) async fn execute_admitted(&self, commands: Vec<Command>) -> Vec<Reply> {
        let refusals: Vec<_> = commands.iter().map(|command| self.refusal(command)).collect();
        let admitted = commands.into_iter().zip(&refusals).filter(|(_, refusal)| refusal.is_none());
        let admitted: Vec<Command> = admitted.map(|(command, _)| command).collect();
        if admitted.is_empty() {
            let _turn = self.refusal_turns.0.acquire().await;
            yield_now().await;
            return refusals.into_iter().flatten().collect();
        }
        let mut replies = self.execute_all(admitted).await.into_iter();
        refusals.into_iter().filter_map(|refusal| refusal.or_else(|| replies.next())).collect()
    }

    fn refusal(&self, command: &Command) -> Option<Reply> {
        if matches!(command, Command::KvReplica { .. } | Command::KvInspect { .. }) {
            return None;
        }
        let touched = command.touched();
        let class = if matches!(touched, Touched::Written(_)) { Class::Write } else { Class::Read };
        let mut keys = touched.keys().iter().take(KEYS_MAX);
        let failure = keys.find_map(|key| self.coordinator.check_load(key, class).err())?;
        Some(self.failed(&failure))
    }
}
