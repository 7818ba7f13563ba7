//! Holds a sync, so that the program's other threads can act during it.
//!
//! On a loaded machine they may get no CPU within a fixed delay. So before and after the delay, the hold also waits
//! until they have blocked. A budget bounds the cost of threads that never do.

use std::sync::Mutex;
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::unistd::getpid;

use super::Tree;
use crate::mutex::locked;
use crate::process::thread::Thread;
use crate::process::tree::below;

const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// All waits together may take this long, plus a quarter of the disk's age.
const BUDGET: Duration = Duration::from_secs(2);
const WAIT_MAX: Duration = Duration::from_millis(200);
/// After this many changes during one sync, the other threads have had their turn.
const CHANGES_MAX: u64 = 64;

pub(super) struct Hold {
    created: Instant,
    spent: Mutex<Duration>,
}

impl Hold {
    pub(super) fn new() -> Hold {
        Hold { created: Instant::now(), spent: Mutex::default() }
    }

    pub(super) fn wait(&self, caller: &Thread, delay: Duration, tree: &Tree) {
        if delay.is_zero() {
            return;
        }
        let enough = tree.change_count() + CHANGES_MAX;
        let is_done = || tree.change_count() >= enough || !has_active_peer(caller);
        self.wait_until(&is_done);
        sleep(delay);
        self.wait_until(&is_done);
    }

    fn wait_until(&self, is_done: &dyn Fn() -> bool) {
        let remaining = (BUDGET + self.created.elapsed() / 4).saturating_sub(*locked(&self.spent));
        let timeout = WAIT_MAX.min(remaining / 8);
        let start = Instant::now();
        while start.elapsed() < timeout && !is_done() {
            sleep(POLL_INTERVAL);
        }
        *locked(&self.spent) += start.elapsed();
    }
}

/// Whether another thread of the caller's process, or of a process that we have started, is active.
fn has_active_peer(caller: &Thread) -> bool {
    let is_active = |it: &Thread| it.directory != caller.directory && it.is_active();
    if caller.group().iter().any(is_active) {
        return true;
    }
    let processes = below(getpid()).unwrap_or_default();
    processes
        .iter()
        .filter_map(|it| Thread::find(it.as_raw() as u32))
        .any(|it| it.group().iter().any(is_active))
}
