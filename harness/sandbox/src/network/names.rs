//! Lets the clients of a run resolve the names of its nodes.

use std::fs;

use anyhow::{Context, Result, ensure};

use crate::isolation::{self, new_root};

/// Adds `lines` to `/etc/hosts`, as the processes of this run see that file.
pub fn publish(lines: &str) -> Result<()> {
    ensure!(isolation::inside().is_some(), "this process has no mount namespace of its own");
    mount_hosts(lines)
}

/// Adds `lines` to `/etc/hosts`. *Requires* a mount namespace that does not propagate to the machine.
pub(crate) fn mount_hosts(lines: &str) -> Result<()> {
    let known = fs::read_to_string("/etc/hosts").unwrap_or_default();
    if known.starts_with(lines) {
        return Ok(());
    }
    // A line of the machine for one of these names, often with 127.0.0.1, would be tried first.
    let is_replaced = |line: &&str| {
        line.split_whitespace().skip(1).any(|name| lines.split_whitespace().any(|it| it == name))
    };
    let others: String = known.split_inclusive('\n').filter(|line| !is_replaced(line)).collect();
    let file = tempfile::NamedTempFile::new()?;
    fs::write(&file, format!("{lines}127.0.0.1 localhost\n{others}"))?;
    new_root::bind(file.path(), "/etc/hosts".as_ref())
        .context("failed to add the nodes to /etc/hosts")
}
