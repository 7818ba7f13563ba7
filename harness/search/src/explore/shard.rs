//! Splits `schism explore` into *shards*: processes, perhaps on different machines, that share nothing but files.
//!
//! ```text
//! shards of round 1 -merge-> base -read-> shards of round 2 -merge-> …
//! ```
//!
//! A *round* executes all shards once. They all start from the *base*, the merged state of the previous round. Each
//! shard copies the base's bugs, used run numbers and corpus (inputs worth mutating), and counts its own runs from
//! zero. Each run directory of the base goes to exactly one shard, so no two shards shrink the same failing run.
//! Together the shards then hold all of the base, so a merge needs only the last round.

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
    /// Returns the initial state of `shard`, which works in `dir`. `self` is the base, which is saved in `base_dir`.
    pub fn into_shard(mut self, shard: Shard, base_dir: &Path, dir: &Path) -> Result<Self> {
        if let Some(own) = self.shard {
            bail!("{} is only shard {own}: resume what `schism merge` writes", base_dir.display());
        }
        self.forget_errors(); // The causes of earlier harness errors may have been fixed since.
        // `calls` holds an ID for each `explore` invocation behind a state, and identifies the base. If it is empty,
        // use the hash of the state file, which is the same for all shards.
        if self.calls.is_empty() {
            self.calls.insert(hash(&fs::read(base_dir.join(ExplorationState::FILE))?));
        }
        let results = &self.results;
        let directories = results.bugs.iter().map(|bug| &bug.directory);
        let directories = directories.chain(results.undecided.iter().map(|run| &run.directory));
        for (_, name) in (0..).zip(directories).filter(|(index, _)| shard.owns_run(*index)) {
            copy_run(&base_dir.join(name), &dir.join(name))?;
        }
        let mut state = ExplorationState::new(self.space.clone(), results.seed, Some(shard));
        state.results.bugs =
            results.bugs.iter().map(|bug| Bug { runs: 0, ..bug.clone() }).collect();
        state.numbers = self.numbers.clone(); // The run numbers that are already used.
        state.corpus = self.corpus.clone();
        state.base = Some(Box::new(self));
        Ok(state)
    }

    /// Gives this invocation of `explore` a random ID. Returns the record that tells a merge its shard and round.
    pub fn begin_invocation(&mut self, run_numbers: Option<Seeds>) -> ExplorationShard {
        let id = format!("{:016x}", rand::random::<u64>());
        self.calls.insert(id.clone());
        let base_ids = self.base.iter().flat_map(|base| &base.calls).join(" ");
        let round = format!("{} {} {run_numbers:?} {base_ids}", self.space_id(), self.results.seed);
        ExplorationShard {
            id,
            name: self.results.name.clone(),
            round: hash(round.as_bytes()),
            shard: self.shard.unwrap_or(Shard::UNSHARDED),
        }
    }

    /// Hashes the *search space*: the suites and faults from which runs are generated. It is equal on all machines.
    pub(super) fn space_id(&self) -> String {
        let mut space = self.space.clone();
        space.lacks_fuse = false; // This field describes the machine, so it must not affect the hash.
        hash(secrets::mask(&serde_json::json!(space).to_string()).as_bytes())
    }
}

fn hash(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

/// Copies a run's directory. Does nothing if that directory has been deleted.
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
