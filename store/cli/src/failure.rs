//! The errors that end a command, and their exit codes.

/// Exit code for wrong usage: nothing was run.
pub const WRONG_USAGE: u8 = 254;
/// Exit code for a failure of the harness itself: there is no verdict.
pub const HARNESS_FAILED: u8 = 255;

/// Exit code for a corrupt archive or data directory.
pub(crate) const CORRUPTION_FOUND: u8 = 1;

/// An error, and the exit code it causes.
#[derive(Debug)]
pub struct Failure {
    /// The exit code of the process.
    pub code: u8,
    /// What is printed.
    pub error: anyhow::Error,
}

impl Failure {
    /// Returns a failure caused by wrong usage, such as an unknown name or an unreadable file.
    pub fn usage(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: WRONG_USAGE, error: error.into() }
    }

    /// Returns a failure of the harness itself, such as a process that cannot be started.
    pub fn harness(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: HARNESS_FAILED, error: error.into() }
    }
}

/// Returns early with [`Failure::usage`]. It takes the arguments of `anyhow::bail!`.
#[macro_export]
macro_rules! bail_usage {
    ($($message:tt)+) => {
        return Err($crate::Failure::usage(::anyhow::anyhow!($($message)+)))
    };
}
