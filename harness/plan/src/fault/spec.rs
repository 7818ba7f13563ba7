//! A type-erased entry in a suite's list `faults`. Planning draws *acts* (concrete injections) from it.

use std::any::Any;
use std::fmt;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::json;

use super::{
    Act, AtOnce, CommonOptions, DrawContext, Fault, FaultInfo, FaultOptions, FaultTag, FaultTiming,
    OptionsInfo, ResolvedSpec, Targeting, TimedAct, kind,
};
use crate::suite::{PathSegment, Suite, ValidationResult};

/// An entry of a suite's faults: its kind, options and schedule.
pub struct FaultSpec(Box<dyn ErasedOptions>);

impl FaultSpec {
    /// Creates an entry for the kind of fault `F`.
    pub fn new<F: Fault>(options: F::Options) -> FaultSpec {
        FaultSpec(Box::new(TypedOptions::<F>(options)))
    }

    /// Returns the options, if this is an entry of the kind `F`.
    pub fn options<F: Fault>(&self) -> Option<&F::Options> {
        (&*self.0 as &dyn Any).downcast_ref::<TypedOptions<F>>().map(|typed| &typed.0)
    }

    /// Returns the name used in suites, histories and reports.
    pub fn kind(&self) -> &'static str {
        self.0.info().name
    }

    /// Returns the metadata that depends on the entry's options.
    pub fn describe(&self) -> OptionsInfo {
        self.0.describe()
    }

    /// Returns the entry's *tags*: properties such as `ChangesMembers`, which follow from its kind and options. A
    /// scenario (a script of faults) also has those of its steps. Affecting links to clients adds `CLIENT_LINK_TAGS`.
    pub(crate) fn tags(&self) -> Vec<FaultTag> {
        let OptionsInfo { mut tags, affects_client_links, .. } = self.describe();
        tags.extend(self.0.info().tags);
        tags.extend(FaultTag::CLIENT_LINK_TAGS.iter().filter(|_| affects_client_links));
        tags
    }

    /// Whether the entry, or a step of it if it is a scenario, has `tag`.
    pub fn has_tag(&self, tag: FaultTag) -> bool {
        self.tags().contains(&tag)
    }

    /// Whether the fault changes the cluster's membership.
    pub fn changes_members(&self) -> bool {
        self.has_tag(FaultTag::ChangesMembers)
    }

    /// Validates the entry. `path` is its YAML path, for errors.
    pub fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if self.is_skipped(suite) {
            return Ok(());
        }
        let info = self.0.info();
        info.check_support(suite, path)?;
        let options_path = &[path, &[info.name.into()]].concat();
        info.node_selection.validate(&self.common(), options_path)?;
        // Replace selectors such as `leader` by node names, and then let the kind of fault validate its own options.
        let resolved = ResolvedSpec::new(self, suite, /* rng */ None, options_path)?;
        resolved.spec.0.validate(suite, options_path)?;
        self.timing().validate(suite, options_path)
    }

    /// Whether the entry asks to be skipped on a target without some capability, and this target lacks it.
    pub fn is_skipped(&self, suite: &Suite) -> bool {
        self.describe().skipped_without.is_some_and(|needed| !suite.cluster.supports(needed))
    }

    /// Returns the options that every fault has: its nodes and its timing.
    pub fn common(&self) -> CommonOptions {
        self.0.options().common()
    }

    /// Returns when the fault begins, and how long it lasts.
    pub fn timing(&self) -> FaultTiming {
        self.0.options().timing()
    }

    /// Sets `every`, `at` and `lasting`, but leaves `after-operations` unchanged.
    pub fn set_timing(&mut self, timing: FaultTiming) {
        self.0.options_mut().set_timing(timing);
    }

    /// Returns each list of node selectors (such as `n1` or `leader`) with its YAML key, `nodes` first.
    pub fn selectors_mut(&mut self) -> Vec<(&'static str, &mut Vec<String>)> {
        self.0.options_mut().selectors_mut()
    }

    /// Whether the fault picks its nodes at random. If so, the run swaps a node that has not joined for a member.
    pub fn targets_random_nodes(&self) -> bool {
        // `peers` lists only the other ends of links, not the nodes that the fault targets.
        let names_no_node = || {
            let mut spec = self.clone();
            spec.selectors_mut().iter().all(|(key, list)| *key == "peers" || list.is_empty())
        };
        !self.changes_members()
            && self.describe().targets_random_nodes.unwrap_or_else(names_no_node)
    }

    /// Randomly chooses the acts for one occurrence of the fault. *Requires* selectors resolved to node names.
    pub fn draw(&self, context: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        self.0.draw(context, rng)
    }

    /// Returns a copy of this fault that is aimed at the first of `nodes`. The fault's [`Targeting`] says how.
    #[must_use]
    pub fn with_target_node(&self, nodes: impl FnOnce() -> Vec<String>) -> FaultSpec {
        let mut entry = json!(self);
        let options = &mut entry[self.kind()];
        match self.describe().targeting {
            Targeting::Node if self.common().at_once.is_one() => {
                options["nodes"] = json!(nodes()[..1]);
            }
            Targeting::Majority => {
                let nodes = nodes();
                options["nodes"] = json!(nodes[..=nodes.len() / 2]);
                options["at-once"] = json!(AtOnce::All);
            }
            Targeting::Halves => {
                let nodes = nodes();
                options["shapes"] = json!([]);
                options["groups"] = json!(nodes.split_at(nodes.len() / 2));
            }
            Targeting::Node | Targeting::Never => {}
        }
        crate::through_yaml::parse_entry(&entry).expect("every fault has the key `nodes`")
    }
}

impl Clone for FaultSpec {
    fn clone(&self) -> FaultSpec {
        self.0.to_spec()
    }
}

impl PartialEq for FaultSpec {
    fn eq(&self, other: &FaultSpec) -> bool {
        self.0.equals(other)
    }
}

impl fmt::Debug for FaultSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(self.kind()).field(&self.0.options()).finish()
    }
}

impl Serialize for FaultSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        kind::serialize(self.kind(), self.0.data(), serializer)
    }
}

impl<'de> Deserialize<'de> for FaultSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<FaultSpec, D::Error> {
        kind::deserialize(deserializer, |kind| kind.parse_options)
    }
}

struct TypedOptions<F: Fault>(F::Options);

/// The object-safe interface of [`TypedOptions`], which forwards to the [`Fault`] implementation.
trait ErasedOptions: Any + Send + Sync {
    fn info(&self) -> FaultInfo;
    fn options(&self) -> &dyn FaultOptions;
    fn options_mut(&mut self) -> &mut dyn FaultOptions;
    fn data(&self) -> &dyn erased_serde::Serialize;
    fn to_spec(&self) -> FaultSpec;
    fn equals(&self, other: &FaultSpec) -> bool;
    fn describe(&self) -> OptionsInfo;
    fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult;
    fn draw(&self, context: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct>;
}

impl<F: Fault> ErasedOptions for TypedOptions<F> {
    fn info(&self) -> FaultInfo {
        F::INFO
    }

    fn options(&self) -> &dyn FaultOptions {
        &self.0
    }

    fn options_mut(&mut self) -> &mut dyn FaultOptions {
        &mut self.0
    }

    fn data(&self) -> &dyn erased_serde::Serialize {
        &self.0
    }

    fn to_spec(&self) -> FaultSpec {
        FaultSpec::new::<F>(self.0.clone())
    }

    fn equals(&self, other: &FaultSpec) -> bool {
        other.options::<F>() == Some(&self.0)
    }

    fn describe(&self) -> OptionsInfo {
        F::describe_options(&self.0)
    }

    fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        F::validate(&self.0, suite, path)
    }

    fn draw(&self, context: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        let erase =
            |TimedAct { after, lasting, act }| TimedAct { after, lasting, act: Act::new::<F>(act) };
        F::draw(&self.0, context, rng).into_iter().map(erase).collect()
    }
}
