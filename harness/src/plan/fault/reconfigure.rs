//! Faults that change the configuration: all nodes are shut down, and started again with other
//! quorums or weights.
//!
//! What a node may assume about its data depends on the configuration under which it was written:
//! with a larger `n` or another share of the ring, a node is a replica of keys it has never seen. A
//! correct store notices this and fetches these keys before it answers reads of them.
//!
//! Nodes join and leave by their weight: a node of weight 0 holds no keys. Changes add up, and the
//! last configuration stays in force after the faults phase. No change begins before the nodes have
//! caught up with the previous one, because no store could keep keys whose old replicas are gone
//! before the new ones have a copy.

use std::collections::BTreeMap;

use rand::rngs::ChaCha8Rng;

use super::pace::timed;
use super::{Act, AtOnce, Family, FaultSpec, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::configuration;
use crate::plan::configuration::{
    Configuration, InvalidConfiguration, QuorumChange, Reconfiguration, Weights, validate_weights,
};
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::{Mistake, Step, Suite, known_keyspace};

timed! {
    /// Parameters of a change of every node's configuration.
    pub struct ReconfigureSpec {
        /// New quorums by keyspace. Absent fields keep their values.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub keyspaces: BTreeMap<String, QuorumChange>,
        /// New shares of the ring by node. A node of weight 0 holds no keys.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub weights: Weights,
    }
}

impl ReconfigureSpec {
    fn change(&self, suite: &Suite) -> Reconfiguration {
        let (keyspaces, weights) = (self.keyspaces.clone(), self.weights.clone());
        Reconfiguration { nodes: suite.node_names(), keyspaces, weights }
    }
}

/// Draws reconfigurations as a suite asks for them.
pub(super) struct Reconfigurations<'a>(pub &'a ReconfigureSpec);

impl Reconfigurations<'_> {
    /// Returns the parameters of an equivalent fault that stops all processes at once.
    fn process(&self) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), Vec::new(), AtOnce::All)
    }

    /// Returns the configuration that this fault changes. If the suite gives fixed times, that is
    /// the one the earlier changes lead to, otherwise the initial one.
    fn base(&self, suite: &Suite) -> Result<Configuration, InvalidConfiguration> {
        let others = suite.faults.iter().filter_map(|fault| match fault {
            FaultSpec::Reconfigure(spec) if spec.at.is_some() && spec.at < self.0.at => Some(spec),
            _ => None,
        });
        let mut before: Vec<&ReconfigureSpec> = others.collect();
        before.sort_by_key(|spec| spec.at);
        let initial = Configuration::initial(suite);
        before.into_iter().try_fold(initial, |last, spec| last.after(&spec.change(suite)))
    }
}

impl Family for Reconfigurations<'_> {
    fn pace(&self) -> Pace {
        self.process().pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let ReconfigureSpec { keyspaces, weights, .. } = self.0;
        if keyspaces.is_empty() && weights.is_empty() {
            return Err(Mistake::at(at, "changes neither keyspaces nor weights")
                .help("keyspaces: { accounts: { n: 3, r: 2, w: 2 } }, or weights: { n4: 0 }"));
        }
        let at_keyspaces = [at, &["keyspaces".into()]].concat();
        for (name, change) in keyspaces {
            let at = [&at_keyspaces[..], &[name.as_str().into()]].concat();
            known_keyspace(suite, name, &at)?;
            if *change == QuorumChange::default() {
                return Err(Mistake::at(&at, "changes none of n, r and w"));
            }
        }
        validate_weights(suite, weights, &[at, &["weights".into()]].concat())?;
        let is_live = |fault: &FaultSpec| fault.changes_members();
        let changes = suite.cluster.scale.is_some() || suite.faults.iter().any(is_live);
        if !weights.is_empty() && changes {
            let message = "nodes ignore other weights in their configuration once members have \
                           changed while they worked";
            return Err(Mistake::at(&[at, &["weights".into()]].concat(), message)
                .help("use `reweigh` in place of it"));
        }
        // An impossible earlier change is reported at its own entry.
        if let Ok(base) = self.base(suite) {
            let next = base.after(&self.0.change(suite));
            next.map_err(|why| why.below(&at_keyspaces))?;
        }
        self.process().validate(suite, at)
    }

    /// Returns nothing if another fault holds a node, or if this change would make a change planned
    /// before impossible.
    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        if self.process().victims(scene, rng).is_empty() {
            return Vec::new();
        }
        let stroke = scene.whole(Act::Reconfigure(self.0.change(scene.suite)));
        let (at, act) = (scene.window.at, stroke.act.clone());
        let lasting = stroke.lasting;
        let this = PlannedFault {
            fault: 0,
            spec: 0,
            at,
            after_operations: None,
            lasting,
            leader: None,
            act,
        };
        let planned = [scene.planned, &[this]].concat();
        let is_possible = configuration::sequence(scene.suite, &planned).is_ok();
        if is_possible { vec![stroke] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::plan::suite::smoke_with;

    fn refusal(of_cluster: &str, faults: &[&str]) -> String {
        smoke_with(of_cluster, faults).expect_err("a mistake")
    }

    #[test]
    fn a_change_that_no_node_would_accept_is_refused_where_it_stands() {
        for (change, told) in [
            (
                "keyspaces: { register: { n: 6 } }",
                "keyspaces.register.n: n is 1 to the number of nodes",
            ),
            ("keyspaces: { register: { w: 4 } }", "keyspaces.register.w: w is 1 to n (3), not 4"),
            ("keyspaces: { register: {} }", "keyspaces.register: changes none of n, r and w"),
            (
                "keyspaces: { accounts: { n: 1 } }",
                "keyspaces.accounts: keyspace `accounts` is not in",
            ),
            ("weights: { n9: 1 }", "weights.n9: there is no node `n9`"),
            ("weights: { n1: 1001 }", "weights.n1: a weight is 0 to 1000, not 1001"),
            ("weights: { n1: 0, n2: 0, n3: 0 }", "keyspaces.register.n: n is 1 to"),
            ("keyspaces: {}", "reconfigure: changes neither keyspaces nor weights"),
        ] {
            let told = format!("faults[0].reconfigure.{told}")
                .replace("reconfigure.reconfigure", "reconfigure");
            let refused =
                refusal("", &[&format!("reconfigure: {{ {change}, at: 1s, lasting: 1s }}")]);
            assert!(refused.contains(&told), "{change}: {refused}");
            assert!(refused.contains("smoke.yaml:"), "{refused}");
        }
    }

    #[test]
    fn weights_of_the_start_bound_what_keyspaces_ask_for() {
        let grow = "reconfigure: { weights: { n4: 1, n5: 1 }, at: 1s, lasting: 1s }";
        assert!(smoke_with("  weights: { n4: 0, n5: 0 }\n", &[grow]).is_ok());
        let refused = refusal("  weights: { n3: 0, n4: 0, n5: 0 }\n", &[grow]);
        assert!(refused.contains("cluster.keyspaces.register.n: n is 1 to"), "{refused}");
        let refused = refusal("  weights: { n6: 0 }\n", &[grow]);
        assert!(refused.contains("cluster.weights.n6: there is no node `n6`"), "{refused}");
    }

    #[test]
    fn a_change_is_judged_by_what_those_before_it_left() {
        let weights = "  weights: { n4: 0, n5: 0 }\n";
        let five = "reconfigure: { keyspaces: { register: { n: 5 } }, at: 5s, lasting: 1s }";
        let join =
            |at| format!("reconfigure: {{ weights: {{ n4: 1, n5: 1 }}, at: {at}, lasting: 1s }}");
        assert!(smoke_with(weights, &[five, &join("1s")]).is_ok());
        let refused = refusal(weights, &[five, &join("9s")]);
        assert!(refused.contains("faults[0].reconfigure.keyspaces.register.n"), "{refused}");
    }

    #[test]
    fn changes_are_drawn_so_that_each_is_possible_and_finds_all_nodes_free() {
        let suite = smoke_with(
            "",
            &[
                "kill: { every: 1s, lasting: 500ms }",
                "reconfigure: { keyspaces: { register: { n: 5 } }, every: 2s, lasting: 500ms }",
                "reconfigure: { keyspaces: { register: { n: 3 } }, every: 2s, lasting: 500ms }",
                "reconfigure: { weights: { n1: 0 }, at: 15s, lasting: 500ms }",
            ],
        );
        let suite = suite.unwrap_or_else(|error| panic!("{error}"));
        for seed in 0..50 {
            let plan = Plan::resolve(suite.clone(), seed);
            assert!(configuration::sequence(&plan.suite, &plan.faults).is_ok(), "seed {seed}");
            let changes = plan.faults.iter().filter(|fault| fault.act.kind() == "reconfigure");
            assert!(changes.clone().count() > 0, "seed {seed}");
            for change in changes {
                let meets = |it: &&PlannedFault| it.at < change.end() && change.at < it.end();
                assert_eq!(plan.faults.iter().filter(meets).count(), 1, "seed {seed}: {change:?}");
            }
            let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
            assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
        }
    }
}
