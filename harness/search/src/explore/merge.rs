//! Merges the *shards* (parallel jobs) of a `schism explore` bug search into one exploration that can be resumed.
//!
//! Each input is a *state*: the content of an `explore.json`. Inputs can overlap, as a shard and an earlier merge of it
//! do. A shard that resumed a merge also holds a copy of that merge, called its *base*. To count no run twice, each
//! state lists the IDs of its *calls*: the invocations of `schism explore` that produced it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, ensure};
use batch::executor::Executor;
use batch::runs::{MergedExploration, ensure_no_results_named};
use itertools::Itertools as _;
use results::explore::Bug;

use super::shard::copy_run;
use super::{ExplorationState, Explorer};

const SUBDIRECTORY_PREFIX: &str = "explore";

/// The saved explorations to merge, grouped by the hash of their search space (the suites and faults that they try).
#[derive(Default)]
pub struct ExplorationShards(BTreeMap<String, ShardGroup>);

#[derive(Default)]
struct ShardGroup {
    /// The states, keyed by their call IDs. A shard's base is split off into an entry of its own.
    states: BTreeMap<BTreeSet<String>, Input>,
    /// The directories that may hold the saved runs of these states.
    directories: BTreeSet<PathBuf>,
}

struct Input {
    state: ExplorationState,
    /// The directory of the state. `None` for a base, whose saved runs are in the directories of its shards.
    directory: Option<PathBuf>,
}

impl ExplorationShards {
    /// Reads the explorations in `directory` and its `explore*` subdirectories. Returns an error for each corrupt one.
    pub fn add(&mut self, directory: &Path) -> Vec<anyhow::Error> {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let entries = entries
            .filter(|entry| entry.file_name().to_string_lossy().starts_with(SUBDIRECTORY_PREFIX));
        let directories = entries.map(|entry| entry.path()).sorted().chain([directory.to_owned()]);
        let directories = directories.filter(|path| path.join(ExplorationState::FILE).exists());
        directories.filter_map(|dir| self.add_state(dir).err()).collect()
    }

    fn add_state(&mut self, dir: PathBuf) -> Result<()> {
        let mut state = ExplorationState::read(&dir)?;
        // Skip a state that has no call IDs. Its results are still reported from the `batch.json` saved with it.
        if state.calls.is_empty() {
            return Ok(());
        }
        let is_intact = state.base.iter().map(Box::as_ref).chain([&state]).all(is_well_formed);
        ensure!(is_intact, "{} is corrupted", dir.join(ExplorationState::FILE).display());
        let group = self.0.entry(state.space_id()).or_default();
        group.directories.insert(dir.clone());
        if let Some(base) = state.base.take() {
            // The corpus is the set of runs that reached new coverage. Remove the base's part, so that it counts once.
            state.corpus.subtract(&base.corpus);
            group
                .states
                .entry(base.calls.clone())
                .or_insert(Input { state: *base, directory: None });
        }
        // Of two copies of a state, keep the longer-running one: the other was saved before the call ended.
        let existing = group.states.get(&state.calls).filter(|input| input.directory.is_some());
        if existing.is_none_or(|input| input.state.results.duration_ms < state.results.duration_ms)
        {
            group.states.insert(state.calls.clone(), Input { state, directory: Some(dir) });
        }
        Ok(())
    }

    /// Writes each merged exploration below `directory`. `command` is the program name for commands shown to the user.
    pub fn merge_into(self, directory: &Path, command: &str) -> Result<Vec<MergedExploration>> {
        let merge_group = |(number, group): (usize, ShardGroup)| {
            let suffix = if number == 1 { String::new() } else { format!("-{number}") };
            let name = format!("{SUBDIRECTORY_PREFIX}{suffix}");
            ensure_no_results_named(directory, &name)?;
            // This explorer runs nothing. It only rewrites the commands that reproduce bugs for the new directory.
            let explorer = Explorer {
                directory: directory.join(name),
                executor: Executor::default(),
                seeds: None,
                fail_fast: false,
                command: command.to_owned(),
                show_progress: |_| {},
            };
            let dir = &explorer.directory;
            fs::create_dir(dir).with_context(|| format!("failed to create {}", dir.display()))?;
            let mut state = group.merge_into(dir)?;
            explorer.update_commands(&mut state);
            state.save(dir)?;
            let cases = state.results.cases(dir);
            Ok(MergedExploration { home: dir.clone(), cases, calls: state.calls })
        };
        (1..).zip(self.0.into_values()).map(merge_group).collect()
    }
}

/// Whether each bug has a symptom (a failure in its first run), and no path leads out of the exploration's directory.
fn is_well_formed(state: &ExplorationState) -> bool {
    let is_inside =
        |path: &str| Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    let is_valid_bug = |bug: &Bug| {
        let mut fingerprints = bug.first_run.iter().map(|symptom| &symptom.fingerprint);
        is_inside(&bug.directory)
            && !bug.first_run.is_empty()
            && fingerprints.all(|name| is_inside(name))
    };
    state.results.bugs.iter().all(is_valid_bug)
        && state.results.undecided.iter().all(|run| is_inside(&run.directory))
}

impl ShardGroup {
    /// Returns the merged state, and copies the saved runs of its bugs and undecided results to `dir`.
    fn merge_into(self, dir: &Path) -> Result<ExplorationState> {
        let single_shard_calls: BTreeSet<String> =
            self.states.keys().filter(|calls| calls.len() == 1).flatten().cloned().collect();
        let mut parts = self.states.into_values().collect_vec();
        // Each call is counted from the first state that has it, so states with more calls go first.
        // The exception is an earlier merge whose shards are all inputs too. It goes last, as they may be newer.
        parts.sort_by_key(|Input { state: ExplorationState { calls, .. }, .. }| {
            (calls.len() > 1 && calls.is_subset(&single_shard_calls), Reverse(calls.len()))
        });
        let seed = parts.iter().map(|part| part.state.results.seed).min().unwrap_or_default();
        let mut merged = ExplorationState::new(parts[0].state.space.clone(), seed, None);
        let mut bug_lists = Vec::new();
        for Input { state, directory: source } in parts {
            let is_new = state.calls.is_disjoint(&merged.calls);
            if state.results.seed == seed {
                merged.numbers.merge(&state.numbers); // The run numbers that this seed has used up.
            }
            if is_new {
                merged.results.add_runs(&state.results);
                merged.corpus.merge(state.corpus);
            }
            merged.calls.extend(state.calls);
            let with_saved_run = |bug: Bug| {
                let path = source.as_ref().map(|from| from.join(&bug.directory));
                let run = path.filter(|path| path.is_dir());
                (Bug { runs: if is_new { bug.runs } else { 0 }, ..bug }, run)
            };
            bug_lists.push(state.results.bugs.into_iter().map(with_saved_run).collect());
        }
        for (bug, run) in Bug::unite(bug_lists) {
            run.iter().try_for_each(|run| copy_run(run, &dir.join(&bug.directory)))?;
            merged.results.bugs.push(bug);
        }
        for name in merged.results.undecided.iter().map(|run| &run.directory) {
            let run = self.directories.iter().map(|from| from.join(name)).find(|run| run.is_dir());
            run.iter().try_for_each(|run| copy_run(run, &dir.join(name)))?;
        }
        Ok(merged)
    }
}
