//! Lets a node start on a directory with corruption.
//!
//! | corrupt | the node |
//! |---|---|
//! | a block of records, hints or the summary | rewrites its table, and has lost a range |
//! | metadata, the manifest, the log; a missing file | sets all files aside, and has lost everything |
//! | the last record of the log | keeps its files, and has lost what other replicas have too |
//!
//! The only member of a cluster sets nothing aside, because no other could fill its directory.

use std::path::Path;
use std::sync::Arc;

use super::{claim, gate, open, seal};
use crate::cluster::identity::Identity;
use crate::cluster::placement::Placement;
use crate::config::Config;
use crate::migration;
use crate::replication::layout;
use crate::replication::range_repair::replicated_ranges;
use crate::replication::replica::{ReplicaError, next_rewrite};
use crate::storage::engine::{Batch, EngineError};
use crate::storage::lsm::vfs::Vfs;
use crate::storage::lsm::{Bounds, KeyRanges, Losses, Lsm, Options, Tree, set_aside};

/// Makes a directory usable after the corruption `found` has ended a start. With the name of a subdirectory,
/// all its files may be set `aside` there. Blocks meanwhile.
///
/// # Errors
///
/// If another start would fail too.
pub fn remove_corruption(
    disk: Arc<dyn Vfs>,
    (path, options): (&Path, Options),
    aside: Option<&str>,
    found: ReplicaError,
) -> Result<(), ReplicaError> {
    let rewritten = match found {
        ReplicaError::CorruptDirectory(_) => Err(found.clone()),
        _ => rewrite_tables(disk.clone(), path, options),
    };
    match (rewritten, aside) {
        (Ok(0), _) => Err(found),
        (Err(error), Some(name)) if error.is_corruption() => {
            let kept = set_aside(disk, path, name, layout::contents())?;
            tracing::error!(
                "{}: the data files are moved to {}, and the node fetches its keys from the other replicas",
                error.to_string().trim_start_matches("ERR "),
                kept.display()
            );
            Ok(())
        }
        (Err(error), None) if error.is_corruption() => Err(found),
        (rewritten, _) => rewritten.map(drop),
    }
}

/// Finds and rewrites all corrupt tables, and returns their number.
fn rewrite_tables(
    disk: Arc<dyn Vfs>,
    path: &Path,
    options: Options,
) -> Result<usize, ReplicaError> {
    let tree = Tree::open(disk, path, Options { bounds: Bounds::NONE, ..options })?;
    tree.scrub()?;
    let mut tables = 0;
    while let Some(rewrite) = next_rewrite(&tree)? {
        // Outdates the summary, which counts the lost records.
        tree.commit(Batch { entries: vec![(layout::meta(layout::LOAD), None)] })?;
        rewrite.finish()?;
        tables += 1;
    }
    tree.finish()?;
    Ok(tables)
}

/// [`remove_corruption`] for the directory of `config`.
pub(super) async fn prepare_next_start(
    config: &Config,
    disk: Arc<dyn Vfs>,
    found: ReplicaError,
) -> Result<(), ReplicaError> {
    let identity = migration::read_identity(disk.clone(), &config.data).ok().flatten();
    let has_others =
        identity.as_ref().map_or(config.members.len() > 1, |it| has_others(config, it));
    // The same name after an interruption, so that the files stay together.
    let aside = has_others.then(|| format!("corrupt-{}", identity.map_or(0, |it| it.boot)));
    let (path, options) = (config.data.clone(), open::options(config));
    let remove = move || remove_corruption(disk, (&path, options), aside.as_deref(), found);
    let removed = tokio::task::spawn_blocking(remove).await;
    removed.map_err(|_| EngineError::Closed("repairing it panicked".into()))?
}

/// Whether the cluster has other members than this node.
pub(super) fn has_others(config: &Config, identity: &Identity) -> bool {
    !gate::possible_members(config, identity).is_empty()
}

/// Records in `identity` what `engine` has lost, and distrusts it if that may be the end of the log.
///
/// # Errors
///
/// If the log has lost durable writes, unless the files are a copy. Deletions may be among those writes, so no record is safe to keep.
pub(super) fn check_losses(
    config: &Config,
    identity: &mut Identity,
    engine: &Lsm,
) -> Result<(), ReplicaError> {
    let is_short = seal::has_lost_writes(&config.data, engine);
    let is_own = !identity.restored && claim::load(engine, layout::BORN)? == Some(identity.born);
    if is_short && is_own && has_others(config, identity) {
        return Err(ReplicaError::CorruptDirectory("the end of the log"));
    }
    if is_short || engine.tree().losses().has_corrupt_tail {
        tracing::warn!(
            "the log has lost durable writes: the node catches up with the other replicas"
        );
        identity.distrust();
    }
    if !engine.tree().losses().ranges.is_empty() {
        identity.note_corruption();
    }
    Ok(())
}

/// Returns the ranges that `tree` has lost. *Requires* that the identity has recorded `check_losses`.
///
/// A corrupt last record may have been a write of any key, or a torn one. Keys that this node alone
/// acknowledges do not count, because an operator would have to accept their loss after a mere crash.
pub fn lost_ranges(tree: &Tree, placement: &Placement) -> Result<KeyRanges, EngineError> {
    let losses = tree.losses();
    if losses.has_corrupt_tail {
        let ranges = &losses.ranges | &replicated_ranges(placement);
        tree.set_losses(Losses { ranges, has_corrupt_tail: false })?;
    }
    Ok(tree.losses().ranges.clone())
}
