//! The thread that spawns all nodes, and runs as long as the harness.

use std::io;
use std::process::Command;
use std::sync::OnceLock;
use std::sync::mpsc::{Sender, channel};

use tokio::process::Child;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

struct Order {
    command: Command,
    /// The runtime that is notified when the child ends.
    runtime: Handle,
    answer: oneshot::Sender<io::Result<Child>>,
}

/// Spawns `command` from the spawner thread, for the runtime of the caller.
pub async fn spawn(command: Command) -> io::Result<Child> {
    let (answer, born) = oneshot::channel();
    let order = Order { command, runtime: Handle::current(), answer };
    desk()?.send(order).map_err(|_| gone())?;
    born.await.map_err(|_| gone())?
}

/// Returns the channel to the spawner thread. The first call starts the thread.
fn desk() -> io::Result<&'static Sender<Order>> {
    static DESK: OnceLock<Sender<Order>> = OnceLock::new();
    if let Some(desk) = DESK.get() {
        return Ok(desk);
    }
    let (desk, orders) = channel::<Order>();
    std::thread::Builder::new().name("spawner".into()).spawn(move || {
        for order in orders {
            // If the caller has given up, the child is dropped, which kills it.
            drop(order.answer.send(bear(order.command, &order.runtime)));
        }
    })?;
    // Two concurrent first calls start two threads. The channel of one of them is dropped, which
    // ends that thread before it has spawned anything.
    Ok(DESK.get_or_init(|| desk))
}

fn bear(command: Command, runtime: &Handle) -> io::Result<Child> {
    let _inside = runtime.enter();
    tokio::process::Command::from(command).kill_on_drop(true).spawn()
}

fn gone() -> io::Error {
    io::Error::other("the thread that starts nodes has ended")
}
