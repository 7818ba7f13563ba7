//! Ends a program together with the processes that it has started.

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::process::Child;

/// Kills a process group when it is dropped.
pub(crate) struct ProcessGroup(Option<Pid>);

impl ProcessGroup {
    /// *Requires* that `child` was started with `process_group(0)`.
    pub(crate) fn led_by(child: &Child) -> ProcessGroup {
        ProcessGroup(child.id().map(|id| Pid::from_raw(id.cast_signed())))
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // This fails if all its processes have ended.
        let _ = self.0.map(|group| killpg(group, Signal::SIGKILL));
    }
}
