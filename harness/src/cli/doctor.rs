//! `schism doctor`: checks what this machine allows, and prints remedies for what fails.

use sandbox::doctor::{Outcome, is_healthy, probe};

use super::{Failure, HARNESS_FAILED, say};

/// Prints the result of every check. Returns 0 if clusters can run on this machine, else 255.
pub(crate) fn doctor() -> Result<u8, Failure> {
    let probes = probe();
    let optional = vm::Tools::probe();
    let (parts, conclusion) = probes.split_at(probes.len() - 1);
    for probe in &[parts, &optional, conclusion].concat() {
        match &probe.outcome {
            Outcome::Ok(what) => say(&format!("ok      {:<24} {what}", probe.name))?,
            Outcome::Failed { why, remedy } => {
                let label = if optional.contains(probe) { "missing" } else { "failed " };
                say(&format!("{label} {:<24} {why}", probe.name))?;
                say(&format!("        {:<24} remedy: {remedy}", ""))?;
            }
        }
    }
    Ok(if is_healthy(&probes) { 0 } else { HARNESS_FAILED })
}
