//! Splits an exploration into shards: processes, perhaps on different machines, that share nothing but files.
//!
//! ```text
//! shards of round 1 -merge-> base -read-> shards of round 2 -merge-> …
//! ```
//!
//! A round is one parallel execution of all shards, and their base is the merged state of the previous round. A shard
//! copies the base's bugs, corpus and used run numbers, and counts its own runs from zero. The saved runs of the base's
//! bugs are divided among the shards, so that only one shrinks each bug, and a merge needs only the last round.

use std::path::Path;
use std::{fs, io};

use anyhow::{Context, Result, bail};
use batch::Seeds;
use batch::runs::{ExplorationShard, Shard};
use itertools::Itertools as _;
use results::explore::Bug;
use xxhash_rust::xxh3::xxh3_64;

use super::ExplorationState;

impl ExplorationState {
    /// Returns the initial state of `shard`. `self` is the base, saved in `from`; `home` is the shard's directory.
    pub fn into_shard(mut self, shard: Shard, from: &Path, home: &Path) -> Result<Self> {
        if let Some(own) = self.shard {
            bail!("{} is only shard {own}: resume what `schism merge` writes", from.display());
        }
        self.forget_errors();
        // If the base has no invocation ID, derive one from its file, so that all shards agree on it.
        if self.calls.is_empty() {
            self.calls.insert(hash(&fs::read(from.join(ExplorationState::FILE))?));
        }
        let results = &self.results;
        let directories = results.bugs.iter().map(|bug| &bug.directory);
        let directories = directories.chain(results.undecided.iter().map(|run| &run.directory));
        for (_, name) in (0..).zip(directories).filter(|(index, _)| shard.has_run(*index)) {
            copy_run(&from.join(name), &home.join(name))?;
        }
        let mut state = ExplorationState::new(self.space.clone(), results.seed, Some(shard));
        state.results.bugs =
            results.bugs.iter().map(|bug| Bug { runs: 0, ..bug.clone() }).collect();
        state.numbers = self.numbers.clone();
        state.corpus = self.corpus.clone();
        state.base = Some(Box::new(self));
        Ok(state)
    }

    /// Gives this invocation, which executes the runs `numbers`, a random ID. Returns its entry for the batch record.
    pub fn begin_invocation(&mut self, numbers: Option<Seeds>) -> ExplorationShard {
        let id = format!("{:016x}", rand::random::<u64>());
        self.calls.insert(id.clone());
        let base = self.base.iter().flat_map(|base| &base.calls).join(" ");
        let round = format!("{} {} {numbers:?} {base}", self.space_id(), self.results.seed);
        ExplorationShard {
            id,
            name: self.results.name.clone(),
            round: hash(round.as_bytes()),
            shard: self.shard.unwrap_or(Shard::UNSHARDED),
        }
    }

    /// Returns a hash that is equal for explorations of the same suites, on any machine.
    pub(super) fn space_id(&self) -> String {
        let mut space = self.space.clone();
        space.lacks_fuse = false;
        hash(secrets::mask(&serde_json::json!(space).to_string()).as_bytes())
    }
}

fn hash(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

/// Copies the files of a run, if it is still there.
pub(super) fn copy_run(from: &Path, to: &Path) -> Result<()> {
    fn copy(from: &Path, to: &Path) -> io::Result<()> {
        fs::create_dir_all(to)?;
        fs::read_dir(from)?.try_for_each(|entry| {
            let entry = entry?;
            let target = to.join(entry.file_name());
            match entry.file_type()? {
                kind if kind.is_dir() => copy(&entry.path(), &target),
                kind if kind.is_file() => fs::copy(entry.path(), target).map(drop),
                _ => Ok(()),
            }
        })
    }
    let copied = if from.is_dir() { copy(from, to) } else { Ok(()) };
    copied.with_context(|| format!("failed to copy {} to {}", from.display(), to.display()))
}
