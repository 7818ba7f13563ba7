//! The threads that spawn nodes. A node dies with its thread, and inherits that thread's seccomp filter.

use std::io;
use std::process::Command;
use std::sync::OnceLock;
use std::sync::mpsc::{Sender, channel};

use tokio::process::Child;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

type Task = Box<dyn FnOnce() + Send>;

/// A thread that runs until this is dropped.
pub struct Spawner(Sender<Task>);

/// Spawns `command` from a thread that runs as long as this process, for the runtime of the caller.
pub async fn spawn(command: Command) -> io::Result<Child> {
    Spawner::shared()?.spawn(command).await
}

impl Spawner {
    pub(crate) fn start() -> io::Result<Spawner> {
        let (sender, tasks) = channel::<Task>();
        std::thread::Builder::new()
            .name("spawner".into())
            .spawn(|| tasks.into_iter().for_each(|task| task()))?;
        Ok(Spawner(sender))
    }

    pub(super) fn shared() -> io::Result<&'static Spawner> {
        static SHARED: OnceLock<Spawner> = OnceLock::new();
        if let Some(spawner) = SHARED.get() {
            return Ok(spawner);
        }
        // Of two concurrent first calls, one drops its thread before that has spawned anything.
        let spawner = Spawner::start()?;
        Ok(SHARED.get_or_init(|| spawner))
    }

    /// Runs `task` on the thread, and blocks until it returns.
    pub fn run<T: Send + 'static>(
        &self,
        task: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let (sender, result) = channel();
        self.0.send(Box::new(move || drop(sender.send(task())))).map_err(|_| gone())?;
        result.recv().map_err(|_| gone())?
    }

    pub(super) async fn spawn(&self, command: Command) -> io::Result<Child> {
        let ((sender, child), runtime) = (oneshot::channel(), Handle::current());
        let task = move || {
            let _inside = runtime.enter();
            // If the caller has given up, the child is dropped, which kills it.
            drop(sender.send(tokio::process::Command::from(command).kill_on_drop(true).spawn()));
        };
        self.0.send(Box::new(task)).map_err(|_| gone())?;
        child.await.map_err(|_| gone())?
    }
}

fn gone() -> io::Error {
    io::Error::other("the thread that starts nodes has ended")
}
