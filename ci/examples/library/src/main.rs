//! The `schism` command with this project's targets, workload and fault.

mod client;
mod fault;
mod target;
mod workload;

use target::CounterServer;

fn main() -> std::process::ExitCode {
    harness::targets::register(CounterServer { is_fixed: false });
    harness::targets::register(CounterServer { is_fixed: true });
    workloads::registry::register::<workload::Increments>();
    harness::faults::register::<fault::Reload>();
    harness::cli::main().into()
}
