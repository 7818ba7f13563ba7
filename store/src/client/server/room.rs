//! Limits the number of clients by the number of files that this process may open.
//!
//! Connections and tables both need file descriptors. If clients used them up, the engine could not
//! create its next log segment, and all writes would wait. So clients get what is left after a
//! reserve for the engine and the other nodes. (Redis lowers `maxclients` for the same reason.)

use nix::sys::resource::{Resource, getrlimit};

use super::Limits;

/// File descriptors reserved for the engine, the other nodes and libraries.
const RESERVE: usize = 128;

impl Limits {
    /// The default limits, with fewer connections if this process may open fewer files.
    pub fn fitting_file_limit() -> Limits {
        let limits = Limits::default();
        // If the limit cannot be read, the default applies.
        let files = getrlimit(Resource::RLIMIT_NOFILE).ok().and_then(|it| it.0.try_into().ok());
        let connections = files.map_or(limits.connections, |it| limits.connections.min(left(it)));
        Limits { connections, ..limits }
    }
}

/// The number of descriptors left to clients: at least half of all `files`.
fn left(files: usize) -> usize {
    files.saturating_sub(RESERVE).max(files / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_what_the_engine_does_not_need() {
        assert_eq!([10_128, 1024, 256, 100, 2].map(left), [10_000, 896, 128, 50, 1]);
    }
}
