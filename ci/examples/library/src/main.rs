//! The `schism` command with this project's targets, workload and fault.

mod client;
mod fault;
mod target;
mod workload;

use target::CounterServer;

fn main() -> std::process::ExitCode {
    harness::api::register_target(CounterServer { is_fixed: false });
    harness::api::register_target(CounterServer { is_fixed: true });
    harness::api::register_workload::<workload::Increments>();
    harness::api::register_fault::<fault::Reload>();
    harness::api::run_cli().into()
}
