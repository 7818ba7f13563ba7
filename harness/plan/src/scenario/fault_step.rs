//! The `start` step of a *scenario* (a scripted sequence of faults). The step is written like a suite's fault, but has
//! no start time. It may pick nodes with *selectors* such as `leader`. In each *round* (one pass through the script),
//! `NodeBindings` say which node each selector stands for.

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools as _;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};

use crate::configuration::Reconfiguration;
use crate::fault::schema::TRIGGER_KEYS;
use crate::fault::selector::{
    NodeBindings, NodeState, Selector, are_fixed_selectors, refers_to_leader,
};
use crate::fault::{DrawContext, FaultPeriod, FaultSpec, FaultTag, TimedAct};
use crate::seed::Seed;
use crate::suite::{Suite, ValidationResult, bail_at};
use crate::through_yaml::parse_entry;

/// The placeholder duration of a fault without `lasting`. Such a fault really lasts until a step stops it.
const PLACEHOLDER_DURATION: &str = "2m";

/// A step as it is written: the name of a fault, and its keys.
pub(super) type RawStep = BTreeMap<String, BTreeMap<String, Value>>;

/// A step that starts a fault.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "RawStep")]
pub struct FaultStep {
    /// The fault. Its `at` is a dummy value, and so is its `lasting` unless `has_duration` is set.
    pub spec: Box<FaultSpec>,
    /// The name by which a later step stops the fault.
    pub label: String,
    /// Whether the fault may have no effect in some rounds.
    pub is_optional: bool,
    /// Whether the step has `lasting`. Otherwise the fault lasts until it is stopped.
    pub has_duration: bool,
    /// The step as the user wrote it, which is the form that is serialized.
    raw: RawStep,
}

impl TryFrom<RawStep> for FaultStep {
    type Error = String;

    fn try_from(raw: RawStep) -> Result<FaultStep, String> {
        let only_fault = raw.clone().pop_first().filter(|_| raw.len() == 1);
        let (kind, mut keys) = only_fault.ok_or("a step must have exactly one fault")?;
        if let Some(key) = TRIGGER_KEYS.into_iter().find(|key| keys.contains_key(*key)) {
            return Err(format!("a step has no `{key}`: it begins after the previous step"));
        }
        let label = keys.remove("as").unwrap_or(json!(kind));
        let (Value::String(label), Value::Bool(is_optional)) =
            (label, keys.remove("optional").unwrap_or(json!(false)))
        else {
            return Err("`as` takes a name, and `optional` takes true or false".to_owned());
        };
        let has_duration = keys.contains_key("lasting");
        keys.insert("at".to_owned(), json!("0s"));
        keys.entry("lasting".to_owned()).or_insert(json!(PLACEHOLDER_DURATION));
        let spec = Box::new(parse_entry(&json!({ &kind: keys }))?);
        Ok(FaultStep { spec, label, is_optional, has_duration, raw })
    }
}

impl Serialize for FaultStep {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.raw.serialize(serializer)
    }
}

impl FaultStep {
    /// Sets the label, also in `raw`, so that a saved plan has it.
    pub fn set_label(&mut self, label: String) {
        for keys in self.raw.values_mut() {
            keys.insert("as".to_owned(), json!(label));
        }
        self.label = label;
    }

    /// Returns the step with another value for one of its fault's keys.
    pub fn with_option(&self, key: &str, value: &Value) -> Result<FaultStep, String> {
        let mut raw = self.raw.clone();
        for keys in raw.values_mut() {
            keys.insert(key.to_owned(), value.clone());
        }
        raw.try_into()
    }

    /// Replaces the selectors with node names where a replay could otherwise go wrong. One case is selectors that may
    /// overlap: `groups: [leader, n1]` puts n1 on both sides of a partition if n1 leads in the replay. The other case
    /// is a fault that corrupts a node permanently.
    pub fn resolve_overlapping_selectors(
        &mut self,
        bindings: &NodeBindings,
        suite: &Suite,
    ) -> ValidationResult {
        // Selectors of different families may pick the same node. There are three families: node names, `new-leader`,
        // and all other selectors that depend on the cluster's state, such as `leader` or `others`.
        let selector_family = |text: &String| {
            Selector::parse(text).state().map(|state| state == NodeState::NewLeader)
        };
        let mut bound = self.bind(bindings, suite)?;
        let mut sides = bound.selectors_mut();
        sides.retain(|(_, nodes)| !nodes.is_empty());
        let may_overlap =
            sides.len() > 1 && !self.spec.all_selectors().iter().map(selector_family).all_equal();
        if !may_overlap && !self.spec.has_tag(FaultTag::KeepsCorruption) {
            return Ok(());
        }
        let keys = self.raw.values_mut().next().expect("a step has one fault");
        for (key, lists) in &sides.into_iter().chunk_by(|(key, _)| *key) {
            let lists = lists.map(|(_, nodes)| json!(nodes)).collect_vec();
            let value = if key == "groups" { json!(lists) } else { json!(lists[0]) };
            keys.insert(key.to_owned(), value);
        }
        *self.spec = bound;
        Ok(())
    }

    /// Whether the step names its nodes, so that they are the same in every round.
    pub fn has_fixed_nodes(&self) -> bool {
        let selectors = self.spec.all_selectors();
        !selectors.is_empty() && are_fixed_selectors(&selectors)
    }

    /// Returns the step's change to quorum sizes or node weights, if any. The change does not depend on the seed.
    pub(crate) fn reconfiguration(&self, suite: &Suite) -> Option<Reconfiguration> {
        if !self.spec.has_tag(FaultTag::ChangesPlacement) {
            return None;
        }
        let acts = self.draw_bound(&self.spec, suite, &mut Seed(0).stream("reconfiguration"));
        acts.first()?.act.reconfiguration.clone()
    }

    /// Draws the acts (concrete injections) for the nodes that `bindings` select.
    pub fn draw(
        &self,
        bindings: &NodeBindings,
        suite: &Suite,
        rng: &mut ChaCha8Rng,
    ) -> ValidationResult<Vec<TimedAct>> {
        Ok(self.draw_bound(&self.bind(bindings, suite)?, suite, rng))
    }

    fn draw_bound(&self, spec: &FaultSpec, suite: &Suite, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        let window = FaultPeriod {
            at: suite.phases.warm_up,
            lasting: spec.timing().lasting,
            after_operations: None,
        };
        let follows_leader = self.spec.all_selectors().iter().any(|text| refers_to_leader(text));
        spec.draw(
            &DrawContext { suite, overlapping: &[], reconfigurations: &[], window, follows_leader },
            rng,
        )
    }

    /// Returns the fault with node names in place of selectors, validated without a limit on its duration.
    pub(crate) fn bind(
        &self,
        bindings: &NodeBindings,
        suite: &Suite,
    ) -> ValidationResult<FaultSpec> {
        let kind = self.spec.kind();
        if self.spec.has_tag(FaultTag::IsScenario) {
            bail_at!(&[], "`{kind}` cannot be a step of another scenario");
        }
        let spec = bindings.bind(&self.spec, suite, &[kind.into()])?;
        let mut unlimited = suite.clone();
        unlimited.phases.faults = Duration::MAX / 2;
        spec.validate(&unlimited, &[]).map(|()| spec)
    }
}
