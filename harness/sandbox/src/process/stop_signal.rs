//! The signal that shuts a server down cleanly.

use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};

/// A signal that a server can handle, written as `SIGINT`, `INT` or `"2"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct StopSignal(pub Signal);

impl StopSignal {
    /// Parses the stop signal of a container. As in Docker, that may also be SIGKILL.
    #[doc(hidden)]
    pub fn of_container(text: String) -> Result<StopSignal, String> {
        let is_kill = matches!(&*text.to_uppercase(), "SIGKILL" | "KILL" | "9");
        if is_kill { Ok(StopSignal(Signal::SIGKILL)) } else { text.try_into() }
    }
}

impl TryFrom<String> for StopSignal {
    type Error = String;

    fn try_from(text: String) -> Result<StopSignal, String> {
        let by_name = |_| format!("SIG{}", text.to_uppercase().trim_start_matches("SIG")).parse();
        match text.parse::<i32>().map_or_else(by_name, Signal::try_from) {
            Ok(Signal::SIGKILL | Signal::SIGSTOP) | Err(_) => Err(format!(
                "`{text}` is not a signal that a server can handle, such as SIGTERM or SIGINT"
            )),
            Ok(signal) => Ok(StopSignal(signal)),
        }
    }
}

impl From<StopSignal> for String {
    fn from(signal: StopSignal) -> String {
        signal.0.to_string()
    }
}
