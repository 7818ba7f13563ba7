//! `schism doctor`: checks what this machine allows, and prints remedies for what fails.

use sandbox::doctor::{Outcome, is_healthy, probe};

use super::{Failure, HARNESS_FAILED, say};

/// Prints the result of every check. Returns 0 if clusters can run on this machine, else 255.
pub(crate) fn doctor() -> Result<u8, Failure> {
    let probes = probe();
    for probe in &probes {
        match &probe.outcome {
            Outcome::Ok(what) => say(&format!("ok      {:<24} {what}", probe.name))?,
            Outcome::Failed { why, remedy } => {
                say(&format!("failed  {:<24} {why}", probe.name))?;
                say(&format!("        {:<24} remedy: {remedy}", ""))?;
            }
        }
    }
    Ok(if is_healthy(&probes) { 0 } else { HARNESS_FAILED })
}
