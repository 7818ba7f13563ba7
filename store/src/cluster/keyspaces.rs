//! The keyspaces of a cluster, and how a starting node chooses between those of its file and its cluster.
//!
//! Keyspaces are cluster state: nodes with different ones do not connect. They change through the
//! [map](crate::cluster::map), or by editing all files of a stopped cluster.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::topology::{DEFAULT_KEYSPACE, Replication};
use crate::config::{Config, Keyspace};

/// The settings of all keyspaces by name, `default` included.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyspaces(BTreeMap<String, Keyspace>);

impl Keyspaces {
    /// Returns the keyspaces of a configuration.
    pub fn of(config: &Config) -> Keyspaces {
        Keyspaces(config.keyspaces.clone()).with(DEFAULT_KEYSPACE, Some(config.default_keyspace()))
    }

    /// Returns `config` with these keyspaces in place of its own.
    pub fn applied_to(&self, config: &Config) -> Config {
        let mut keyspaces = self.0.clone();
        let default = keyspaces.remove(DEFAULT_KEYSPACE);
        Config { keyspaces, default, ..config.clone() }
    }

    /// Adds or replaces a keyspace; `None` removes it.
    #[must_use]
    pub fn with(mut self, name: &str, settings: Option<Keyspace>) -> Keyspaces {
        match settings {
            Some(settings) => self.0.insert(name.to_owned(), settings),
            None => self.0.remove(name),
        };
        self
    }

    /// Returns the settings of a keyspace.
    pub fn get(&self, name: &str) -> Option<&Keyspace> {
        self.0.get(name)
    }

    /// Iterates in the order of the names.
    pub fn iter(&self) -> impl Iterator<Item = (&String, &Keyspace)> {
        self.0.iter()
    }

    /// Returns a hash of all names and settings.
    pub fn digest(&self) -> u64 {
        xxh3_64(serde_yaml::to_string(self).expect("keyspaces can be serialized").as_bytes())
    }

    pub(crate) fn replication(&self) -> BTreeMap<String, Replication> {
        self.iter().map(|(name, settings)| (name.clone(), settings.into())).collect()
    }

    /// Returns the names whose settings differ in `other`, or that only one side has.
    pub fn changed(&self, other: &Keyspaces) -> BTreeSet<String> {
        let names = self.0.keys().chain(other.0.keys());
        names.filter(|name| self.get(name) != other.get(name)).cloned().collect()
    }

    /// Returns the changed names whose records cannot be kept: the keyspace is added or dropped, or gets
    /// another kind of version.
    pub(crate) fn incompatible(&self, other: &Keyspaces) -> BTreeSet<String> {
        let kind = |it: &Keyspace| (it.policy, it.causality);
        let mut names = self.changed(other);
        names.retain(|name| self.get(name).map(kind) != other.get(name).map(kind));
        names
    }

    /// Describes how a `file` differs from these keyspaces of the cluster.
    pub(crate) fn describe_difference(&self, file: &Keyspaces) -> String {
        let lines = self.changed(file).into_iter().map(|name| {
            let [cluster, file] = [self, file]
                .map(|it| it.get(&name).map_or("absent".to_owned(), Keyspace::to_string));
            format!("`{name}` is {cluster} in the cluster, and {file} in the file")
        });
        lines.collect::<Vec<_>>().join("; ")
    }
}

/// What a data directory records of keyspaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct StoredKeyspaces {
    /// The keyspaces of the cluster.
    pub current: Keyspaces,
    /// Those of the file at the last start. They lack the changes that were made online.
    pub file: Keyspaces,
    /// The result of an edit that was made while the cluster ran. It is applied once all members have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending_edit: Option<Keyspaces>,
    /// Those that online changes have replaced since the last start. The file may hold a copy of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<Keyspaces>,
}

impl StoredKeyspaces {
    pub(crate) fn change_online(&mut self, agreed: Keyspaces) {
        self.replaced.retain(|it| *it != self.current);
        self.replaced.push(std::mem::replace(&mut self.current, agreed));
        self.pending_edit = None;
    }

    /// The names whose entries in `file` have changed, unless to what the cluster had in between.
    /// A member that has restarted since takes that for an edit, and decides if it is `running`.
    fn edits(&self, file: &Keyspaces, running: &[Keyspaces]) -> BTreeSet<String> {
        let mut names = self.file.changed(file);
        names.retain(|name| {
            let is_as_in_file = |it: &Keyspaces| it.get(name) == file.get(name);
            !self.replaced.iter().any(is_as_in_file) || running.iter().any(is_as_in_file)
        });
        names
    }
}

/// Chooses the keyspaces of a starting node. `running` are those of the members that answered it.
///
/// An entry of the file counts only if it is new or was edited, and the running members do not contradict it.
pub fn choose(
    file: &Keyspaces,
    stored: Option<&StoredKeyspaces>,
    running: &[Keyspaces],
) -> StoredKeyspaces {
    let using = |current: &Keyspaces, pending_edit| StoredKeyspaces {
        current: current.clone(),
        file: file.clone(),
        pending_edit,
        replaced: Vec::new(),
    };
    let Some(stored) = stored else {
        return using(running.first().filter(|_| !running.contains(file)).unwrap_or(file), None);
    };
    let edits = stored.edits(file, running);
    let before = stored.pending_edit.as_ref().unwrap_or(&stored.current).clone();
    let edited = edits.iter().fold(before, |it, name| {
        let settings = match (it.get(name), stored.file.get(name), file.get(name)) {
            (Some(current), Some(old), Some(new)) => Some(apply_edit(current, old, new)),
            (.., new) => new.cloned(),
        };
        it.with(name, settings)
    });
    let is_first_to_start = running.is_empty() && !edits.is_empty();
    if edited == stored.current || running.contains(&edited) || is_first_to_start {
        using(&edited, None)
    } else if edits.is_empty() || running.contains(&stored.current) {
        using(&stored.current, Some(edited))
    } else {
        // The files differed before the edit, and the member that started first has decided.
        using(&running[0], None)
    }
}

/// Returns `current` with those settings of `new` that differ from `old`.
fn apply_edit(current: &Keyspace, old: &Keyspace, new: &Keyspace) -> Keyspace {
    fn pick<T: PartialEq>([current, old, new]: [T; 3]) -> T {
        if old == new { current } else { new }
    }
    let all = [current, old, new];
    // Quorums make sense only together with their `n`.
    let (n, r, w) = pick(all.map(|it| (it.n, it.r, it.w)));
    Keyspace {
        n,
        r,
        w,
        policy: pick(all.map(|it| it.policy)),
        quorum: pick(all.map(|it| it.quorum)),
        causality: pick(all.map(|it| it.causality)),
        vector_limit: pick(all.map(|it| it.vector_limit)),
        max_siblings: pick(all.map(|it| it.max_siblings)),
    }
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;

    use super::*;
    use crate::cluster::topology::tests::{a, config};

    fn old_and_new() -> [Keyspaces; 2] {
        ["", &a(1, 1, 1)].map(|keyspaces| Keyspaces::of(&config(&[1], keyspaces)))
    }

    #[test]
    fn an_edit_counts_in_a_stopped_cluster_and_waits_in_a_running_one() {
        let [old, new] = old_and_new();
        let stored = choose(&old, None, &[]);
        assert_eq!(choose(&new, Some(&stored), &[]).current, new);
        assert_eq!(choose(&new, Some(&stored), from_ref(&new)).current, new);
        let waiting = choose(&new, Some(&stored), from_ref(&old));
        assert!(waiting.current == old && waiting.pending_edit.as_ref() == Some(&new));
        assert_eq!(choose(&new, Some(&waiting), &[]), waiting, "the other files may lack the edit");
        assert_eq!(choose(&new, Some(&waiting), from_ref(&new)).current, new);
        assert_eq!(choose(&old, Some(&waiting), from_ref(&old)), stored);
    }

    #[test]
    fn an_edit_changes_only_its_own_settings_and_the_first_to_start_decides() {
        let of = |n, max_siblings| {
            old_and_new()[0]
                .clone()
                .with("a", Some(Keyspace { n, max_siblings, ..Keyspace::default() }))
        };
        let (file, merged) = (of(1, Some(5)), of(3, Some(5)));
        let outdated = StoredKeyspaces { current: of(3, None), ..choose(&of(1, None), None, &[]) };
        assert_eq!(choose(&file, Some(&outdated), &[]).current, merged);
        let joined_later = choose(&of(3, None), None, &[]);
        assert_eq!(choose(&file, Some(&joined_later), from_ref(&merged)).current, merged);
    }

    #[test]
    fn a_copy_of_an_online_change_does_not_undo_the_next_one() {
        let [old, added] = old_and_new();
        let with_n = |n| old.clone().with("a", Some(Keyspace { n, ..Keyspace::default() }));
        let mut stored = choose(&old, None, &[]);
        stored.change_online(added.clone());
        stored.change_online(with_n(3));
        assert_eq!(choose(&added, Some(&stored), &[]).current, with_n(3));
        assert_eq!(choose(&with_n(2), Some(&stored), &[]).current, with_n(2), "this is an edit");
        assert_eq!(
            choose(&added, Some(&stored), from_ref(&added)).current,
            added,
            "the first to start decides"
        );
        stored.change_online(old.clone());
        assert_eq!(choose(&added, Some(&stored), &[]).current, old, "it stays dropped");
    }

    #[test]
    fn an_outdated_file_does_not_undo_an_online_change() {
        let [old, new] = old_and_new();
        let stored = StoredKeyspaces { current: new.clone(), ..choose(&old, None, &[]) };
        assert_eq!(choose(&old, Some(&stored), &[]).current, new);
        assert_eq!(choose(&old, None, from_ref(&new)).current, new, "with a new disk");
        let with_b = |it: Keyspaces| it.with("b", Some(Keyspace::default()));
        assert_eq!(
            choose(&with_b(old), Some(&stored), &[]).current,
            with_b(new),
            "with an unrelated edit"
        );
    }
}
