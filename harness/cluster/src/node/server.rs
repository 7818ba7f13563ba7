//! Converts a target's [`Launch`] (command, environment and files) into the [`NodeSetup`] that creates a node. Clock
//! and disk faults are injected into an external server (`needs_sandbox`); the bundled store injects them itself.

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

/// Returns the setup of a node. It enables only the kinds of fault injection that the faults in `plan` need.
pub(crate) fn instance_setup(
    plan: &Plan,
    probe: &NodeProbe,
    mut launch: Launch,
) -> Result<NodeSetup> {
    let (node, mut command) = (&probe.node, launch.command.into_iter());
    let program: PathBuf = command.next().context("its command has no program")?.into();
    // An unmodified (`Outside`) server runs in a sandbox, whose directory (`container`) is the node's own (`home`).
    let (controls, container) = if probe.target.info.needs_sandbox {
        launch.environment.insert(PIPE_VARIABLE.to_owned(), "1".to_owned());
        if launch.private_tmp {
            launch.environment.insert(private_tmp::VARIABLE.to_owned(), "1".to_owned());
        }
        let program = launch.program.map_or_else(|| program.clone(), PathBuf::from);
        let remedy =
            launch.install_hint.unwrap_or("Install it, or name its path in `target`".to_owned());
        let (port, stop_signal) = (node.address.port(), launch.stop_signal);
        (
            FaultControls::Outside { program, port, remedy, stop_signal },
            Some(node.directory.clone()),
        )
    } else {
        (FaultControls::Options, None)
    };
    // An act is one planned fault injection.
    let acts = || plan.faults.iter().map(|fault| &fault.act);
    Ok(NodeSetup {
        name: node.name.clone(),
        home: node.directory.clone(),
        start: StartOptions {
            program,
            arguments: command.collect(),
            environment: launch.environment,
            container,
        },
        files: launch.files,
        controls,
        has_clock_faults: acts().any(|act| act.has_tag(FaultTag::SkewsClock)),
        records_disk: acts().any(|act| act.records_disk),
        has_disk_faults: acts().any(Act::intercepts_disk),
    })
}
