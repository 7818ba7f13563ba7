//! The fault `reconfigure`: shuts down all nodes, and restarts them with other quorums or ring weights.
//!
//! A *keyspace* is a group of keys with its own replica count `n` and read and write quorums `r` and `w`. With a larger
//! `n` or another weight (share of the hash ring), a node becomes a replica of keys that it has never seen. A correct
//! store notices this and fetches these keys before it answers reads of them.
//!
//! A node of weight 0 holds no keys, so weights also add and remove nodes. Each change builds on the previous one, and
//! none is undone. A change begins only after the nodes have *caught up*: fetched the keys that the previous change
//! gave them. Otherwise a key could lose its old replicas before the new ones have a copy, even in a correct store.

mod adoption;

use std::collections::BTreeMap;

use faults::prelude::*;
use itertools::Itertools as _;
use plan::configuration::{
    self, Configuration, InvalidConfiguration, QuorumChange, Reconfiguration, Weights,
    validate_weights,
};
use plan::schedule::PlannedFault;
use plan::suite::require_keyspace;
use plan::targets::keyspaces::ConfigEdit;

use self::adoption::{AdoptionWatch, NEW_CONFIGURATION};

fault_options! {
    /// Parameters of a change of every node's configuration.
    pub struct ReconfigureSpec {
        /// The new `n`, `r` and `w` by keyspace; an absent field stays as it is.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub keyspaces: BTreeMap<String, QuorumChange>,
        /// The new share of the ring by node; a node of weight 0 holds no keys. `weights` of `cluster` has the
        /// initial weights.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[schemars(with = "plan::schema::values::NodeWeights")]
        pub weights: Weights,
    }
}

impl ReconfigureSpec {
    fn change(&self, suite: &Suite) -> Reconfiguration {
        let (keyspaces, weights) = (self.keyspaces.clone(), self.weights.clone());
        Reconfiguration { nodes: suite.node_names(), keyspaces, weights }
    }

    /// Returns the configuration before this change, by applying every change whose start time `at` is earlier.
    fn configuration_before(&self, suite: &Suite) -> Result<Configuration, InvalidConfiguration> {
        let others = suite.faults.iter().filter_map(FaultSpec::options::<Reconfigure>);
        let others = others.filter(|spec| spec.at.is_some() && spec.at < self.at);
        let mut earlier = others.sorted_by_key(|spec| spec.at);
        let initial = Configuration::initial(suite);
        earlier.try_fold(initial, |last, spec| last.after(&spec.change(suite)))
    }
}

/// The nemesis that stops all nodes, rewrites their configuration files, and restarts them.
pub struct Reconfigure {
    change: Reconfiguration,
    /// The members of the cluster when the fault began.
    members: Vec<String>,
    /// The nodes that this fault stopped, and must start again.
    stopped: Vec<String>,
    /// The configuration to start the nodes with. `None` once they are started, or if the change was impossible.
    next: Option<Configuration>,
    /// Tracks which restarted nodes have reported the replica sets of the new configuration.
    adoption: Option<AdoptionWatch>,
}

impl Fault for Reconfigure {
    type Options = ReconfigureSpec;
    type Act = Reconfiguration;
    type Nemesis = Reconfigure;

    const INFO: FaultInfo = FaultInfo {
        name: "reconfigure",
        about: "All nodes are shut down, and restarted with their data with other quorums or \
            weights. Changes add up, and the last configuration stays. No change begins \
            before nodes have caught up with the one before it.",
        evidence: "the exit status of each process, whether each node has since shown the replica \
            sets of the new configuration, and time to catch up. Replica sets do not show r \
            and w",
        example: "reconfigure: { keyspaces: { register: { n: 5, r: 3, w: 3 } }, weights: { n5: 2 }, at: 4s, lasting: 500ms }",
        requires: &[Capability::Placement],
        node_selection: NodeSelection::Nothing(
            "has no effect, because all nodes must get the same configuration",
        ),
        tags: &[FaultTag::ReservesNodes, FaultTag::ChangesPlacement, FaultTag::AssumesFixedMembers],
        explore_presets: &[
            ("restart with other weights", 1, "weights: { n1: 4 }, at: 1s, lasting: 100ms"),
            ("restart with an emptied node", 1, "weights: { n2: 0 }, at: 2s, lasting: 100ms"),
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &ReconfigureSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let ReconfigureSpec { keyspaces, weights, .. } = spec;
        if keyspaces.is_empty() && weights.is_empty() {
            return Err(ValidationError::at(path, "changes neither keyspaces nor weights")
                .help("keyspaces: { accounts: { n: 3, r: 2, w: 2 } }, or weights: { n4: 0 }"));
        }
        let keyspaces_path = [path, &["keyspaces".into()]].concat();
        for (name, change) in keyspaces {
            let path = [&keyspaces_path[..], &[name.as_str().into()]].concat();
            require_keyspace(suite, name, &path)?;
            if *change == QuorumChange::default() {
                return Err(ValidationError::at(&path, "changes none of n, r and w"));
            }
        }
        let weights_path = [path, &["weights".into()]].concat();
        validate_weights(suite, weights, &weights_path)?;
        let has_member_changes =
            suite.cluster.scale.is_some() || suite.faults.iter().any(FaultSpec::changes_members);
        if !weights.is_empty() && has_member_changes {
            let message = "nodes ignore configured weights after an online membership change";
            return Err(ValidationError::at(&weights_path, message).help("use `reweigh` instead"));
        }
        // An impossible earlier change is reported at its own entry.
        if let Ok(base) = spec.configuration_before(suite) {
            let next = base.after(&spec.change(suite));
            next.map_err(|error| error.into_validation_error(&keyspaces_path))?;
        }
        Ok(())
    }

    /// Plans the change, unless a node is killed or paused at that time, or some configuration would become invalid.
    fn draw(spec: &ReconfigureSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let all_nodes = CommonOptions { at_once: AtOnce::All, ..spec.common() };
        if all_nodes.choose_nodes(cx, rng).is_empty() {
            return Vec::new();
        }
        let timed = cx.for_whole_window(spec.change(cx.suite));
        // Check all configurations of a trial plan with this change. The IDs `fault` and `spec` are placeholders.
        let planned_change = PlannedFault {
            fault: 0,
            spec: 0,
            at: cx.window.at,
            after_operations: None,
            lasting: timed.lasting,
            leader: None,
            role: None,
            act: Act::new::<Self>(timed.act.clone()),
        };
        let planned = [cx.reconfigurations, &[planned_change]].concat();
        let is_possible = configuration::sequence(cx.suite, &planned).is_ok();
        if is_possible { vec![timed] } else { Vec::new() }
    }

    fn validate_act(
        act: &Reconfiguration,
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult {
        let path_of = |name: &str| [path, &[name.into()]].concat();
        if suite.node_names().iter().any(|node| !act.nodes.contains(node)) {
            return Err(invalid_key(path, "nodes", "must name every node of the cluster"));
        }
        for name in act.keyspaces.keys() {
            require_keyspace(suite, name, &path_of("keyspaces"))?;
        }
        validate_weights(suite, &act.weights, &path_of("weights"))
    }

    fn describe_options(_: &ReconfigureSpec) -> OptionsInfo {
        OptionsInfo { targets_random_nodes: Some(false), ..OptionsInfo::default() }
    }

    fn describe_act(act: &Reconfiguration) -> ActInfo {
        ActInfo { reconfiguration: Some(act.clone()), ..ActInfo::new(act, act.to_string()) }
    }

    fn nemesis(change: Reconfiguration) -> Reconfigure {
        Reconfigure { change, members: Vec::new(), stopped: Vec::new(), next: None, adoption: None }
    }
}

#[async_trait]
impl Nemesis for Reconfigure {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let next = match cx.cluster.members().configuration()?.after(&self.change) {
            Ok(next) => next,
            Err(error) => {
                cx.evidence.note("not applied", error.to_string());
                return Ok(());
            }
        };
        let members = self.change.nodes.iter().filter(|node| !cx.cluster.is_spare(node));
        self.members = members.cloned().collect();
        let exits = cx.cluster.stop_gracefully(&self.members).await?;
        let stopped = exits.iter().filter(|(_, exit)| exit.is_some());
        self.stopped = stopped.map(|(node, _)| node.clone()).collect();
        let describe =
            |exit: Option<_>| exit.map_or(NOT_RUNNING.to_owned(), |exit| format!("{exit}"));
        let outcome = exits.into_iter().map(|(node, exit)| (node, describe(exit))).collect();
        cx.evidence.note_each("exit", &outcome);
        for node in &self.change.nodes {
            cx.cluster.members().edit_config(node, ConfigEdit::Apply(&next))?;
        }
        self.next = Some(next);
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let healed = Healed::restart(&self.stopped, cx.cluster).await?;
        let mut members = cx.cluster.addresses();
        members.retain(|node, _| self.members.contains(node));
        self.adoption = self.next.take().map(|next| AdoptionWatch::start(next, members));
        Ok(healed)
    }

    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let Some(adoption) = &mut self.adoption else { return Ok(()) };
        let reported = adoption.configuration_by_node().await;
        let all_restarted = self.stopped.len() == self.members.len();
        let all_changed = reported.values().all(|state| *state == NEW_CONFIGURATION);
        cx.evidence.set_effective(all_restarted && all_changed);
        cx.evidence.note_each("configuration", &reported);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use plan::Plan;
    use plan::suite::smoke_suite_with;

    use super::*;

    fn refusal(of_cluster: &str, faults: &[&str]) -> String {
        smoke_suite_with(of_cluster, faults).expect_err("a mistake")
    }

    #[test]
    fn a_change_that_no_node_would_accept_is_refused_where_it_stands() {
        for (change, expected) in [
            (
                "keyspaces: { register: { n: 6 } }",
                "keyspaces.register.n: n must be from 1 to the number of nodes",
            ),
            (
                "keyspaces: { register: { w: 4 } }",
                "keyspaces.register.w: w must be from 1 to n (3), not 4",
            ),
            ("keyspaces: { register: {} }", "keyspaces.register: changes none of n, r and w"),
            (
                "keyspaces: { accounts: { n: 1 } }",
                "keyspaces.accounts: keyspace `accounts` is not in",
            ),
            ("weights: { n9: 1 }", "weights.n9: there is no node `n9`"),
            ("weights: { n1: 1001 }", "weights.n1: a weight must be from 0 to 1000, not 1001"),
            ("weights: { n1: 0, n2: 0, n3: 0 }", "keyspaces.register.n: n must be from 1 to"),
            ("keyspaces: {}", "reconfigure: changes neither keyspaces nor weights"),
        ] {
            let expected = format!("faults[0].reconfigure.{expected}")
                .replace("reconfigure.reconfigure", "reconfigure");
            let refused =
                refusal("", &[&format!("reconfigure: {{ {change}, at: 1s, lasting: 1s }}")]);
            assert!(refused.contains(&expected), "{change}: {refused}");
            assert!(refused.contains("smoke.yaml:"), "{refused}");
        }
    }

    #[test]
    fn weights_of_the_start_bound_what_keyspaces_ask_for() {
        let grow = "reconfigure: { weights: { n4: 1, n5: 1 }, at: 1s, lasting: 1s }";
        assert!(smoke_suite_with("  weights: { n4: 0, n5: 0 }\n", &[grow]).is_ok());
        let refused = refusal("  weights: { n3: 0, n4: 0, n5: 0 }\n", &[grow]);
        assert!(refused.contains("cluster.keyspaces.register.n: n must be from 1 to"), "{refused}");
        let refused = refusal("  weights: { n6: 0 }\n", &[grow]);
        assert!(refused.contains("cluster.weights.n6: there is no node `n6`"), "{refused}");
    }

    #[test]
    fn a_change_is_validated_against_the_result_of_earlier_ones() {
        let weights = "  weights: { n4: 0, n5: 0 }\n";
        let five = "reconfigure: { keyspaces: { register: { n: 5 } }, at: 5s, lasting: 1s }";
        let join =
            |at| format!("reconfigure: {{ weights: {{ n4: 1, n5: 1 }}, at: {at}, lasting: 1s }}");
        assert!(smoke_suite_with(weights, &[five, &join("1s")]).is_ok());
        let refused = refusal(weights, &[five, &join("9s")]);
        assert!(refused.contains("faults[0].reconfigure.keyspaces.register.n"), "{refused}");
    }

    #[test]
    fn changes_are_drawn_so_that_each_is_possible_and_finds_all_nodes_free() {
        let suite = smoke_suite_with(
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
