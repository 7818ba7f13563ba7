//! The code that runs in the guest: its init process, and what the harness calls there.

mod channel;
mod filesystem;
mod hardware;
mod init;
mod processes;
mod root;
mod uploads;

use std::fs;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result};
use results::RunDirectory;
use sandbox::image::Image;

use self::hardware::Markers;
pub use self::init::run_init;
use crate::protocol::{Job, RunEnd, STATUS_PREFIX};

/// The hidden command of the guest's harness.
pub const COMMAND: &str = "guest";
pub(crate) const INIT_VARIABLE: &str = "SCHISM_GUEST_INIT";
/// One disk of 64 GiB, of which only written blocks take memory.
pub(crate) const RAM_DISK_OPTIONS: &str = "brd.rd_nr=1 brd.rd_size=67108864";

/// The files that init and the harness share.
const JOB_FILE: &str = "/dev/schism-job";
const OUTPUT_FILE: &str = "/dev/schism-output";
const ENDING_FILE: &str = "/dev/schism-ending";

/// Set only in a guest's harness.
static MARKERS: OnceLock<Markers> = OnceLock::new();

/// Whether the kernel of a guest has started this process. Its arguments are then the options that the kernel ignores.
pub fn is_init() -> bool {
    std::process::id() == 1 && std::env::var_os(INIT_VARIABLE).is_some()
}

/// Makes this process the guest's harness, and returns its run directory.
pub fn enter() -> Result<RunDirectory> {
    let job =
        fs::read(JOB_FILE).ok().context("this command is internal; use `schism run --record`")?;
    let job: Job = serde_json::from_slice(&job)?;
    for (name, directory) in &job.images {
        Image::adopt(name, directory.as_ref())?;
    }
    let markers = Markers::map()?;
    MARKERS.get_or_init(|| markers);
    Ok(RunDirectory::open(&job.run)?)
}

/// Lets a replay stop here. The harness calls it once for each line of the history. Outside a guest it does nothing.
pub fn mark_history_line() {
    if let Some(markers) = MARKERS.get() {
        markers.touch_next();
    }
}

/// In a guest, returns the prefix that makes a line of output the host's status line.
pub fn status_prefix(silence: Duration) -> Option<String> {
    MARKERS.get().map(|_| format!("{STATUS_PREFIX}{} ", silence.as_secs()))
}

/// Leaves the result for the host. The harness then exits.
pub fn finish(ending: &RunEnd) -> Result<()> {
    Ok(fs::write(ENDING_FILE, serde_json::to_vec(ending)?)?)
}
