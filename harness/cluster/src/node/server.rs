//! Converts a target's [`Launch`] (command, environment and files) into the [`NodeSetup`] that creates a node.
//!
//! The *target* is the database under test. An external one runs in a sandbox, which injects clock and disk faults
//! (`FaultControls::Outside`). The bundled store, schism's own database, injects them itself, as its command-line
//! options tell it to (`FaultControls::Options`).

use std::path::PathBuf;

use anyhow::{Context, Result};
use plan::Plan;
use plan::fault::{Act, FaultTag};
use plan::targets::Launch;
use sandbox::isolation::private_tmp;
use sandbox::process::StartOptions;
use sandbox::process::output::PIPE_VARIABLE;

use crate::instance::{FaultControls, NodeSetup};
use crate::probe::NodeProbe;

/// Returns the setup of the node that `handle` queries. Clock and disk faults are enabled only if `plan` has any.
pub(crate) fn node_setup(plan: &Plan, handle: &NodeProbe, mut launch: Launch) -> Result<NodeSetup> {
    let (node, mut command) = (&handle.node, launch.command.into_iter());
    let program: PathBuf = command.next().context("its command has no program")?.into();
    let (controls, sandbox_dir) = if handle.target.info.needs_sandbox {
        // The log is written through a pipe, because a server that reopens `/dev/stderr` would truncate a file.
        launch.environment.insert(PIPE_VARIABLE.to_owned(), "1".to_owned());
        if launch.private_tmp {
            launch.environment.insert(private_tmp::VARIABLE.to_owned(), "1".to_owned());
        }
        // If a shell starts the server, `program` is the shell, and `launch.program` is the server's executable.
        // `remedy` is the advice that the user gets if that executable is missing.
        let server = launch.program.map_or_else(|| program.clone(), PathBuf::from);
        let remedy =
            launch.install_hint.unwrap_or("Install it, or name its path in `target`".to_owned());
        let (port, stop_signal) = (node.address.port(), launch.stop_signal);
        let controls = FaultControls::Outside { program: server, port, remedy, stop_signal };
        (controls, Some(node.directory.clone()))
    } else {
        (FaultControls::Options, None)
    };
    let planned_faults = || plan.faults.iter().map(|fault| &fault.act);
    Ok(NodeSetup {
        name: node.name.clone(),
        home: node.directory.clone(),
        start: StartOptions {
            program,
            arguments: command.collect(),
            environment: launch.environment,
            container: sandbox_dir,
        },
        files: launch.files,
        controls,
        has_clock_faults: planned_faults().any(|act| act.has_tag(FaultTag::SkewsClock)),
        records_disk: planned_faults().any(|act| act.records_disk), // Logs file operations, to compute crash states.
        has_disk_faults: planned_faults().any(Act::intercepts_disk), // Lets faults intercept file operations.
    })
}
