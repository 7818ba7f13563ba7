//! The `impair` fault: delays, loses, duplicates, reorders, corrupts or rate-limits packets, like netem.
//!
//! Links are selected by a *shape*, as for the `partition` fault: `isolate` selects all links of one node, and
//! `shatter` every link. If several faults impair one link, their effects add up.

use cluster::LinkStatistics;
use plan::fault::direction::Direction;
use plan::fault::links::{ImpairAct, LinkSelection, Shape, describe_links, validate_impairment};
use plan::impairment::Impairment;
use run::nemesis::fault::measure_links;

use super::prelude::*;

// The macro adds the fields of all faults, such as `nodes`. `selectors: groups` says that `groups` names nodes too.
fault_options! {
    /// Parameters of impaired links.
    pub struct ImpairSpec {
        /// Impairs the links that a partition of this shape would block; default: every link.
        #[serde(default = "every_link", skip_serializing_if = "is_every_link")]
        pub links: Vec<Shape>,
        /// Impairs links between these groups of nodes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[serde(deserialize_with = "selector::lists")]
        #[schemars(with = "Vec<Selectors>")]
        pub groups: Vec<Vec<String>>,
        /// A preset: 50 ± 10 ms of delay, or 20 % packet loss.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub like: Option<Preset>,
        /// Custom impairments, instead of `like`. `delay`, `jitter` and `tail` (a random extra delay) are durations,
        /// `rate` is in bits/s, `tail-shape` makes the tail Pareto-distributed, and the rest are fractions of packets.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub how: Option<Impairment>,
        /// Impairs the links between `nodes` (default: all) and their clients instead. Needs network namespaces.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub clients: bool,
        /// Which packets to impair, as seen from `nodes`, the first group, or a shape's smaller side; default: both.
        #[serde(default, skip_serializing_if = "Direction::is_both")]
        pub direction: Direction,
    }
    selectors: groups
}

/// Predefined impairments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Preset {
    /// A delay of 50 ± 10 ms.
    Slow,
    /// One packet in five is lost.
    Flaky,
}

fn every_link() -> Vec<Shape> {
    vec![Shape::Shatter]
}

fn is_every_link(links: &[Shape]) -> bool {
    links == [Shape::Shatter]
}

impl ImpairSpec {
    fn selection(&self) -> LinkSelection<'_> {
        // `links` defaults to every link. If another option selects links, ignore that default by passing no shapes.
        let has_other_selector = !self.nodes.is_empty()
            || !self.groups.is_empty()
            || !self.at_once.is_one()
            || self.clients
            || !self.direction.is_both();
        let shapes =
            if has_other_selector && is_every_link(&self.links) { &[] } else { &self.links[..] };
        let mut common = self.common(); // The options that all faults have: nodes and timing.
        // `at_once` is how many nodes one injection affects. For client links the default is all nodes instead of one.
        if self.clients && self.nodes.is_empty() && self.at_once.is_one() {
            common.at_once = AtOnce::All;
        }
        let ImpairSpec { direction, clients, .. } = *self;
        LinkSelection { common, shapes, groups: &self.groups, direction, clients }
    }

    fn impairment(&self) -> Impairment {
        match (self.like, self.how) {
            (Some(Preset::Slow), _) => Impairment::slow(),
            (Some(Preset::Flaky), _) => Impairment::flaky(),
            (None, how) => how.unwrap_or_default(),
        }
    }
}

/// The *nemesis* of this fault: the object that injects and heals one *act* (a planned injection).
pub struct Impair {
    act: ImpairAct,
    counters_at_start: LinkStatistics,
}

impl Fault for Impair {
    type Options = ImpairSpec;
    type Act = ImpairAct;
    type Nemesis = Impair;

    const INFO: FaultInfo = FaultInfo {
        name: "impair",
        about: "Packets on some links are delayed, lost, duplicated, reordered, corrupted or \
            rate-limited. The kernel needs no netem. All other links keep their speed, and a delay applies to each direction. \
            Packets are duplicated, reordered and corrupted only in network namespaces; \
            where a machine refuses these, such a run ends with exit code 255.",
        evidence: "packets lost, duplicated, reordered, corrupted and throttled, and their mean delay",
        example: "impair: { links: [isolate], how: { delay: 20ms, jitter: 5ms, loss: 0.01 }, every: 2s, lasting: 2s }",
        nodes_help: "Impairs the links between some of these and all other nodes. With `links`, as for `partition`.",
        tags: &[FaultTag::NeedsOneMachine],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[
            (
                "slow links",
                3,
                "links: [isolate, one-way, random, shatter], how: { delay: 20ms, jitter: 15ms }, every: 300ms, lasting: 1500ms",
            ),
            (
                "late replies",
                1,
                "links: [isolate, one-way], how: { delay: 250ms, jitter: 100ms }, every: 500ms, lasting: 1400ms",
            ),
            (
                "lost packets",
                1,
                "links: [isolate, random], like: flaky, every: 500ms, lasting: 1400ms",
            ),
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &ImpairSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let ImpairSpec { links, like, how, .. } = spec;
        spec.selection().validate("links", suite, path)?;
        if like.is_some() == how.is_some() {
            let message = "needs exactly one of `like` and `how`";
            return Err(ValidationError::at(path, message).help(
                "like: slow, like: flaky, or how: { delay: 20ms, jitter: 5ms, loss: 0.01 }",
            ));
        }
        if links.is_empty() {
            return Err(invalid_key(path, "links", "names no shape"));
        }
        if let Some(how) = how {
            validate_impairment(how, &[path, &["how".into()]].concat())?;
        }
        // Only a packet that arrives during the fault proves its effect, so the fault must outlast the delay.
        let Impairment { delay, jitter, tail, .. } = spec.impairment();
        if (delay + jitter + tail) * 2 > spec.lasting {
            let message = "delays packets by more than half of the fault's duration";
            return Err(invalid_key(path, "lasting", message));
        }
        Ok(())
    }

    fn draw(spec: &ImpairSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let shape = spec.links[rng.random_range(0..spec.links.len())];
        let selection = spec.selection();
        let links = selection.draw(selection.shapes.first().and(Some(shape)), cx, rng);
        vec![cx.for_whole_window(ImpairAct { links, how: spec.impairment() })]
    }

    fn describe_options(spec: &ImpairSpec) -> OptionsInfo {
        OptionsInfo {
            leader_is_sole_target: !spec.selection().may_group_leader_with_others(),
            affects_client_links: spec.clients,
            targeting: Targeting::Never,
            ..OptionsInfo::default()
        }
    }

    fn describe_act(act: &ImpairAct) -> ActInfo {
        let summary = format!("{}: {}", describe_links(&act.links), act.how);
        ActInfo { impairment: Some(act.how), ..ActInfo::new(act, summary) }
    }

    fn nemesis(act: ImpairAct) -> Impair {
        Impair { act, counters_at_start: LinkStatistics::new() }
    }
}

#[async_trait]
impl Nemesis for Impair {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.counters_at_start = cx.cluster.links().packet_counters();
        cx.cluster.links().impair(cx.fault, &self.act)
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let after = cx.cluster.links().packet_counters();
        cx.cluster.links().heal(cx.fault)?;
        measure_links(&self.act, &self.counters_at_start, &after, cx.evidence);
        Ok(Healed::Done)
    }
}
