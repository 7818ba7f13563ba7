//! Lists and renames the nodes of an *act* (one planned fault injection). A plan cannot know which node will be the
//! leader, so an act that aims at the leader has its nodes renamed at run time.

use super::ImpairAct;
use crate::configuration::Reconfiguration;
use crate::grudge::Grudge;
use crate::scenario::ScenarioAct;

/// Access to the nodes or network links that an act affects. A `String` is one node's name.
pub trait Affected {
    /// Returns the nodes that the act lists by name. An act that has only links returns none.
    fn named_nodes(&self) -> &[String] {
        &[]
    }
    /// Returns the affected links, if this is a network fault. A `Grudge` (Jepsen's term) is a set of directed links.
    fn links(&self) -> Option<&Grudge> {
        None
    }
    /// Replaces each node's name with `new_name(name)`.
    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String);
}

impl Affected for String {
    fn named_nodes(&self) -> &[String] {
        std::slice::from_ref(self)
    }
    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
        *self = new_name(self);
    }
}

impl Affected for Vec<String> {
    fn named_nodes(&self) -> &[String] {
        self
    }
    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
        let was_sorted = self.is_sorted();
        *self = self.iter().map(|node| new_name(node)).collect();
        if was_sorted {
            self.sort_unstable();
        }
    }
}

impl Affected for Grudge {
    fn links(&self) -> Option<&Grudge> {
        Some(self)
    }
    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
        *self = self.renamed(new_name);
    }
}

/// Implements [`Affected`] for an act's type by delegating to one of its fields.
#[macro_export]
macro_rules! impl_affected {
    ($act:ident.$field:ident) => {
        impl Affected for $act {
            fn named_nodes(&self) -> &[String] {
                self.$field.named_nodes()
            }
            fn links(&self) -> Option<&$crate::grudge::Grudge> {
                Affected::links(&self.$field)
            }
            fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
                self.$field.rename_nodes(new_name);
            }
        }
    };
}

impl_affected!(ImpairAct.links); // Delays or drops packets on these links.
impl_affected!(Reconfiguration.nodes); // Restarts these nodes with new settings.

/// A scenario is a script of faults. It picks targets from `nodes`. No other fault may stop the `reserved` nodes.
impl Affected for ScenarioAct {
    fn named_nodes(&self) -> &[String] {
        &self.reserved // All nodes, because a step of the scenario may target any.
    }

    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
        self.nodes.rename_nodes(new_name); // `reserved` lists all nodes, so it needs no renaming.
    }
}
