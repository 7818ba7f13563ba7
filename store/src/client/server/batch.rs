//! Decides which requests of one connection run concurrently.
//!
//! A client that uses pipelining sends requests before it has the first reply. Executed one after
//! the other, each waits for the disk or the network alone. Two rules limit which may overlap:
//!
//! - The client itself must not notice: if either of two requests writes a key that both access, the
//!   later one waits.
//! - On linearizable keys, no other client may notice either; see [`Sequencing`].

use xxhash_rust::xxh3::xxh3_64;

use crate::bug::Bug;
use crate::client::command::{Command, Touched};
use crate::mark::Mark;

/// The maximum number of concurrent commands of one connection, which limits the memory for
/// replies.
pub(super) const COMMANDS_MAX: usize = 64;
/// Capacity reserved when a second command arrives.
const COMMANDS_USUAL: usize = 16;
/// The limit of keys, because they are searched one by one; a batch with more accepts no further
/// commands.
const KEYS_MAX: usize = 128;

/// How a command keeps its place among those of its connection on other keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sequencing {
    /// It may overtake other such commands, because its keys are not linearizable anyway.
    #[default]
    Unordered,
    /// It takes effect as soon as it begins.
    LocalRead,
    /// It enters the node's commit queue as soon as it begins, and takes effect in that order.
    LocalWrite,
    /// It runs alone.
    Serial,
}

impl Sequencing {
    /// Whether a command may begin before the `previous` one has finished.
    fn may_overlap(self, previous: Sequencing) -> bool {
        use Sequencing::{LocalRead, LocalWrite, Unordered};
        matches!(
            (previous, self),
            (Unordered, Unordered) | (LocalRead, LocalRead | LocalWrite) | (LocalWrite, LocalWrite)
        ) || Bug::PipelineUnordered.is_planted()
            || Bug::PipelineByFirstKey.is_planted()
    }
}

/// Requests of one connection that run concurrently, in the order of their replies.
#[derive(Debug, Default)]
pub(super) struct Batch {
    commands: Vec<Command>,
    /// The hash of each key, and whether it is written; empty for a single command. Keys whose
    /// hashes collide are treated as equal, which only costs waiting.
    keys: Vec<(u64, bool)>,
    /// Whether the batch accepts no further commands.
    is_closed: bool,
    /// The sequencing of the last command, if there are several.
    last: Sequencing,
}

impl Batch {
    /// Adds `command` if it may run concurrently with the others, and returns it otherwise. An
    /// empty batch accepts any command.
    pub(super) fn offer(
        &mut self,
        command: Command,
        sequencing: impl Fn(&Command) -> Sequencing,
    ) -> Option<Command> {
        if let [first] = &self.commands[..]
            && self.keys.is_empty()
        {
            // The keys of the first command are needed only now that there is a second.
            self.is_closed = !learn(&first.touched(), &mut self.keys);
            self.last = sequencing(first);
            self.commands.reserve(COMMANDS_USUAL);
        }
        if !self.commands.is_empty() && !self.admits(&command, sequencing(&command)) {
            Mark::PipelineWaits.hit();
            return Some(command);
        }
        // Reserves room for one command, because many clients send one at a time.
        self.commands.reserve_exact(usize::from(self.commands.is_empty()));
        self.commands.push(command);
        None
    }

    /// Whether `command` may run concurrently with the others. Adds its keys to those known.
    fn admits(&mut self, command: &Command, sequencing: Sequencing) -> bool {
        if self.is_closed || self.commands.len() >= COMMANDS_MAX || self.keys.len() > KEYS_MAX {
            return false;
        }
        let known = self.keys.len();
        let is_apart =
            sequencing.may_overlap(self.last) && learn(&command.touched(), &mut self.keys) && {
                let (before, its) = self.keys.split_at(known);
                !its.iter().any(|key| before.iter().any(|other| meet(*key, *other)))
            };
        if is_apart {
            self.last = sequencing;
        } else {
            self.keys.truncate(known);
        }
        is_apart
    }

    pub(super) fn len(&self) -> usize {
        self.commands.len()
    }

    /// Removes and returns all commands, in order.
    pub(super) fn take(&mut self) -> Vec<Command> {
        self.is_closed = false;
        self.keys.clear();
        std::mem::take(&mut self.commands)
    }
}

/// Whether one of two accesses to keys must wait for the other.
fn meet((one, writes): (u64, bool), (other, is_written): (u64, bool)) -> bool {
    one == other && (writes || is_written)
}

/// Adds the keys of a command to `keys`; returns false if no other command may run with it.
fn learn(touched: &Touched<'_>, keys: &mut Vec<(u64, bool)>) -> bool {
    let writes = match touched {
        Touched::Read(_) => false,
        Touched::Written(_) => true,
        Touched::All => return false,
    };
    let named = touched.keys();
    if named.len() > KEYS_MAX {
        return false;
    }
    let count = if Bug::PipelineByFirstKey.is_planted() { 1 } else { named.len() };
    keys.extend(named.iter().take(count).map(|key| (xxh3_64(key), writes)));
    true
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use smallvec::SmallVec;

    use super::*;

    fn get(keys: &[&'static str]) -> Command {
        Command::Get { keys: keys.iter().map(|key| Bytes::from(*key)).collect(), many: true }
    }

    fn set(key: &'static str) -> Command {
        Command::Set { pairs: SmallVec::from([(key.into(), "v".into())]) }
    }

    /// Keys that begin with `S` are serial, and those with `L` local.
    fn sequencing(command: &Command) -> Sequencing {
        match (command.touched().keys().first(), command) {
            (Some([b'S', ..]), _) => Sequencing::Serial,
            (Some([b'L', ..]), Command::Get { .. }) => Sequencing::LocalRead,
            (Some([b'L', ..]), _) => Sequencing::LocalWrite,
            _ => Sequencing::Unordered,
        }
    }

    /// The sizes of the batches into which `commands` are divided.
    fn runs(commands: impl IntoIterator<Item = Command>) -> Vec<usize> {
        let (mut batch, mut runs) = (Batch::default(), Vec::new());
        for command in commands {
            if let Some(command) = batch.offer(command, sequencing) {
                runs.push(batch.take().len());
                assert_eq!(
                    batch.offer(command, sequencing),
                    None,
                    "an empty batch must accept any command"
                );
            }
        }
        runs.push(batch.take().len());
        runs
    }

    #[test]
    fn different_keys_and_reads_of_the_same_go_together() {
        assert_eq!(runs([set("a"), set("b"), get(&["c"]), get(&["c", "d"])]), [4]);
    }

    #[test]
    fn no_command_overlaps_one_on_a_replicated_linearizable_key() {
        assert_eq!(runs([set("a"), set("b"), set("S1"), set("c"), set("d")]), [2, 1, 2]);
        assert_eq!(runs([get(&["S1"]), get(&["S2"]), set("S3")]), [1, 1, 1]);
    }

    #[test]
    fn a_local_read_waits_for_the_writes_before_it() {
        assert_eq!(runs([get(&["L1"]), set("L2"), set("L3"), get(&["L4"]), get(&["L5"])]), [3, 2]);
    }

    #[test]
    fn who_meets_a_write_waits_for_it() {
        assert_eq!(runs([set("a"), get(&["b", "a"])]), [1, 1]);
        assert_eq!(runs([set("a"), set("a")]), [1, 1]);
        assert_eq!(runs([get(&["a"]), set("a")]), [1, 1], "a read must not see a later write");
        assert_eq!(runs([set("a"), set("b"), set("a"), set("b")]), [2, 2]);
    }

    #[test]
    fn what_looks_at_the_whole_node_goes_alone() {
        assert_eq!(runs([set("a"), Command::DbSize, set("b"), set("c")]), [1, 1, 2]);
    }

    #[test]
    fn who_names_very_many_keys_goes_alone() {
        let many =
            || Command::Get { keys: vec![Bytes::from("k"); KEYS_MAX + 1].into(), many: true };
        assert_eq!(runs([get(&["a"]), many(), get(&["a"]), get(&["b"])]), [1, 1, 2]);
    }

    #[test]
    fn no_more_than_a_window_goes_together() {
        let reads = (0..COMMANDS_MAX + 3).map(|_| get(&["a"]));
        assert_eq!(runs(reads), [COMMANDS_MAX, 3]);
    }
}
