//! Batched completions: the callbacks of one group commit, handed over together.
//!
//! Most writers wait on the node's thread. If the engine's thread called their callbacks one by one, each
//! call would wake the node's thread with a system call and delay the next group. A handler can instead take
//! all callbacks of a group and call them on the thread where the writers wait
//! ([`Lsm::set_completion_handler`](super::Lsm::set_completion_handler)).

use crate::interface::{Done, EngineError};
use crate::shield::catch_panic;

/// Callbacks of one group of writes, in commit order, with their common result.
pub struct Completions {
    pub(super) dones: Vec<Done>,
    pub(super) result: Result<(), EngineError>,
}

/// Moves the callbacks of a group to the thread that should call them.
pub type CompletionHandler = Box<dyn Fn(Completions) + Send + Sync>;

impl Completions {
    /// Calls every callback with the result of the group.
    pub fn tell(self) {
        for done in self.dones {
            let result = self.result.clone();
            catch_panic(|| done(result));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
    use std::sync::{Arc, mpsc};
    use std::time::Duration;

    use settings::Sync;

    use super::super::{Lsm, Options};
    use super::*;
    use crate::interface::{Batch, Engine};
    use vfs::ModelDisk;

    #[test]
    fn queued_writes_complete_through_the_handler_and_blocking_ones_directly() {
        let options = Options { sync: Sync::Always, ..Options::default() };
        let engine = Lsm::open_on(Arc::new(ModelDisk::new()), Path::new("d"), options).unwrap();
        let (hand_over, completions) = mpsc::channel();
        engine.set_completion_handler(Box::new(move |completions| {
            hand_over.send(completions).unwrap();
        }));
        let told = Arc::new(AtomicUsize::new(0));
        let batch = |key: &'static str| Batch { entries: vec![(key.into(), Some("v".into()))] };
        for key in ["a", "b", "c"] {
            let told = told.clone();
            let done = Box::new(move |result: Result<(), EngineError>| {
                told.fetch_add(usize::from(result.is_ok()), Relaxed);
            });
            assert!(engine.leave(batch(key), done).is_ok());
        }
        engine.lead();
        engine.commit(batch("d")).unwrap();
        assert_eq!(engine.get(b"c").unwrap(), Some("v".into()), "d was queued after c");
        assert_eq!(told.load(Relaxed), 0, "callbacks were called before the handler ran them");
        while told.load(Relaxed) < 3 {
            completions.recv_timeout(Duration::from_secs(20)).expect("completions arrive").tell();
        }
    }
}
