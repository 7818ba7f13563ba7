//! Corrupts the files of simulated nodes.

use store::cluster::identity::{Identity, is_corrupt};

use super::Extent;
use crate::world::World;

impl World {
    /// Corrupts a file of `node`, and of further nodes as far as the plan allows. Returns whether it has.
    pub(crate) fn corrupt_some(&mut self, node: usize) -> bool {
        if !self.may_corrupt(node) || self.nemesis.lot(2) == 0 {
            return false;
        }
        self.corrupt(node);
        let other = self.cluster.members[self.nemesis.lot(self.cluster.members.len())];
        if self.may_corrupt(other) {
            self.corrupt(other);
        }
        true
    }

    fn may_corrupt(&self, node: usize) -> bool {
        let may_lack_data = |it: &&usize| {
            **it == node || self.is_damaged(**it) || !self.nodes[**it].catch_up.is_done()
        };
        let levels = self.cluster.levels(0);
        let copies = levels.w.of(levels.n).expect("the levels are possible");
        self.nodes[node].is_up
            && self.plan.corruption.is_some_and(|extent| {
                let affected = self.cluster.members.iter().filter(may_lack_data).count();
                extent == Extent::Unlimited || (affected < copies && !self.nemesis.is_short)
            })
    }

    /// Whether `node` has corruption, or has yet to repair it.
    pub(crate) fn is_damaged(&self, node: usize) -> bool {
        let damage = &self.corruption.nodes[node];
        damage.is_latent || !damage.repair.lost().is_empty()
    }

    fn corrupt(&mut self, node: usize) {
        let kind = ["table", "table", "table", "table", "table", "log", "MANIFEST", "identity"];
        let kind = kind[self.nemesis.lot(kind.len())];
        if kind == "identity" || self.nemesis.lot(3) < if kind == "table" { 1 } else { 2 } {
            self.crash(node);
        }
        if kind == "identity" {
            return self.corrupt_identity(node);
        }
        let files = self.corruption.nodes[node].files.as_ref().expect("the node has started");
        let named = files.named(kind);
        let Some((path, length)) = named.get(self.nemesis.lot(named.len().max(1))) else { return };
        let at = self.nemesis.lot(*length as usize) as u64;
        let how = match self.nemesis.lot(4) {
            0 if kind != "log" => {
                files.disk.truncate(path, at);
                "truncates"
            }
            1 => {
                for byte in (at..*length).take(40) {
                    files.disk.flip_bit(path, 8 * byte + self.nemesis.lot(8) as u64);
                }
                "garbles"
            }
            _ => {
                files.disk.flip_bit(path, 8 * at + self.nemesis.lot(8) as u64);
                "flips a bit in"
            }
        };
        self.note(|| {
            format!("the disk of n{} {how} {} at {at} of {length}", node + 1, path.display())
        });
        self.corruption.nodes[node].is_latent = true;
        self.corruption.count(kind);
    }

    /// Flips a bit in the identity of a node that is down. Its spare copy is distrusted.
    fn corrupt_identity(&mut self, node: usize) {
        let identity = self.nodes[node].identity_mut();
        let mut text = identity.to_text().into_bytes();
        let bit = self.nemesis.lot(text.len() * 8);
        text[bit / 8] ^= 1 << (bit % 8);
        if is_corrupt(&text, &identity.cluster) {
            identity.distrust();
            self.corruption.nodes[node].is_latent = true;
        } else {
            assert_eq!(&serde_yaml::from_slice::<Identity>(&text).expect("it is intact"), identity);
        }
        self.corruption.count("identity");
    }
}
