//! `schism doctor`: probes the kernel features and tools that schism needs, and prints a fix for each missing one.

use std::os::fd::AsRawFd;

use rustix::process::{PidfdFlags, PidfdGetfdFlags, getpid, pidfd_getfd, pidfd_open};
use sandbox::doctor::{Outcome, Probe, is_healthy, probe};
use store_cli::{Failure, HARNESS_FAILED};

use crate::output::print_text;

/// Prints the result of every probe (a test of one feature). Returns exit code 0 if clusters can run here, else 255.
pub(crate) fn doctor() -> Result<u8, Failure> {
    let sandbox_probes = probe();
    let mut optional = vec![probe_pidfd_getfd()];
    optional.extend(vm::Tools::probe());
    // The last of `sandbox_probes` is the overall conclusion, so it is printed after the optional probes.
    let (required, conclusion) = sandbox_probes.split_at(sandbox_probes.len() - 1);
    for probe in &[required, &optional, conclusion].concat() {
        match &probe.outcome {
            Outcome::Ok(detail) => print_text(&format!("ok      {:<24} {detail}", probe.name))?,
            Outcome::Failed { why, remedy } => {
                let label = if optional.contains(probe) { "missing" } else { "failed " };
                print_text(&format!("{label} {:<24} {why}", probe.name))?;
                print_text(&format!("        {:<24} remedy: {remedy}", ""))?;
            }
        }
    }
    Ok(if is_healthy(&sandbox_probes) { 0 } else { HARNESS_FAILED })
}

/// Probes `pidfd_getfd`, which the fault `reset` uses to duplicate a server's sockets and reset their connections.
fn probe_pidfd_getfd() -> Probe {
    let duplicate = pidfd_open(getpid(), PidfdFlags::empty())
        .and_then(|process| pidfd_getfd(&process, process.as_raw_fd(), PidfdGetfdFlags::empty()));
    let outcome = match duplicate {
        Ok(_) => Outcome::Ok("works".into()),
        Err(error) => Outcome::Failed {
            why: error.to_string(),
            remedy: "use Linux 5.6 or later, and start a container with `--cap-add SYS_PTRACE`"
                .into(),
        },
    };
    Probe { name: "pidfd_getfd for reset".into(), outcome }
}
