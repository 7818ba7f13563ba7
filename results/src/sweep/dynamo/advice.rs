//! Chooses a configuration for each need.
//!
//! Theory decides which configurations qualify, and measurements choose among them or rule them out. A run without
//! an anomaly never qualifies one.

use itertools::Itertools as _;
use serde::Serialize;

use super::availability::{Availability, Served};
use super::cart::Cart;
use super::freshness::Cost;
use super::{Experiment, Keyspace, Tradeoffs};
use crate::sweep::Side;
use crate::text::quantity::{count, latency};

#[derive(Debug, Serialize)]
pub(super) struct Recommendation {
    pub(super) need: &'static str,
    pub(super) choice: String,
    pub(super) reason: String,
}

const FRESH_READS: &str = "No stale reads";
/// A place that answers this share of its reads and of its writes keeps serving.
const SERVING_MIN: f64 = 0.9;

impl Tradeoffs {
    pub(super) fn advise(&self) -> Vec<Recommendation> {
        let fresh = self.for_fresh_reads().or_else(|| self.against_fresh_reads());
        let all = [self.for_speed(), fresh, self.for_datacentres(), self.for_carts()];
        all.into_iter().flatten().collect()
    }

    fn recommend(&self, need: &'static str, keyspace: Keyspace, reason: String) -> Recommendation {
        let mut choice = keyspace.quorum_label();
        if self.setup.facts.has_policies {
            choice =
                format!("{choice}, {} quorums, {}", keyspace.quorum(), keyspace.policy_in_words());
        }
        Recommendation { need, choice, reason }
    }

    fn for_speed(&self) -> Option<Recommendation> {
        let candidates =
            self.availability.iter().filter_map(|it| Some((it.keyspace, self.cost(it.keyspace)?)));
        let (keyspace, cost) = candidates.min_by_key(|(_, cost)| cost.total_us())?;
        let mut reason = describe_latency(cost);
        if let [first, .., last] = &cost.freshness[..] {
            reason = format!(
                "{reason} Right after a write {} of reads were fresh, and {} after {} to {} ms.",
                first.fresh.percent(),
                last.fresh.percent(),
                last.after_ms.start,
                last.after_ms.end
            );
        }
        if !self.setup.guarantees_fresh_reads(keyspace) {
            reason += " Reads can stay stale for as long as a partition lasts.";
        }
        if self.has_lost_writes(keyspace) {
            reason += " It lost acknowledged writes.";
        }
        Some(self.recommend("Lowest latency, as for a cache", keyspace, reason))
    }

    /// Chooses the overlapping quorums whose rarer kind of answer is most frequent on the larger side of each fault.
    fn for_fresh_reads(&self) -> Option<Recommendation> {
        let candidates = self.costs.iter().filter(|cost| {
            let faults = self.under_faults(cost.keyspace);
            let was_fresh = cost.stale.count == 0 && faults.iter().all(|it| it.stale.count == 0);
            let is_intact = was_fresh && !self.has_lost_writes(cost.keyspace);
            self.setup.guarantees_fresh_reads(cost.keyspace) && !faults.is_empty() && is_intact
        });
        let served = |cost: &Cost| -> f64 {
            let faults = self.under_faults(cost.keyspace).into_iter();
            faults.filter_map(|it| it.lasting().first()).map(Served::least).sum()
        };
        // Larger quorums than necessary can only seem more available, by chance.
        let smallest = candidates.min_set_by_key(|it| it.keyspace.r + it.keyspace.w);
        let cost = smallest.into_iter().max_by(|a, b| served(a).total_cmp(&served(b)))?;
        let limit = if self.setup.facts.has_policies {
            "for that, or under clock skew, use the policy register or consensus."
        } else {
            "an update that depends on a read, as of a balance, also needs a conditional write. \
                 Durability across a power loss was not tested."
        };
        let reason = format!(
            "These quorums are strict and overlap, so a read sees every acknowledged write, if clocks agree. {} {} \
             This is not linearizable: {limit}",
            describe_latency(cost),
            self.describe_availability(cost.keyspace)
        );
        Some(self.recommend(FRESH_READS, cost.keyspace, reason))
    }

    /// Says why no configuration of another target qualifies.
    fn against_fresh_reads(&self) -> Option<Recommendation> {
        let target = self.setup.target.as_ref()?;
        let reason = if self.costs.iter().all(|it| it.keyspace.is_best_effort) {
            format!(
                "The target {target} does not declare `quorums.strict`, so it may answer with fewer \
                 replicas than were asked for. Even R + W > N then guarantees nothing."
            )
        } else {
            "None of the measured quorums both overlap and kept every acknowledged write."
                .to_owned()
        };
        Some(Recommendation { need: FRESH_READS, choice: "No setting".to_owned(), reason })
    }

    /// Chooses the largest quorums with which every running data centre serves under every fault.
    fn for_datacentres(&self) -> Option<Recommendation> {
        self.setup.datacentres.first()?;
        let keeps_serving = |it: &&Availability| {
            let mut places =
                self.under_faults(it.keyspace).into_iter().flat_map(Availability::lasting);
            places.all(|it| it.least() >= SERVING_MIN)
        };
        let candidates = self.availability.iter().filter(keeps_serving).map(|it| it.keyspace);
        let keyspace = candidates.max_by_key(|it| it.r + it.w)?;
        let stale = self.under_faults(keyspace).into_iter().map(|it| it.stale);
        let stale = stale.max_by(|a, b| a.value().total_cmp(&b.value()))?;
        let reason = format!(
            "Each running data centre answered reads and writes under every fault. {} A read can miss the \
             writes of another data centre: {} were stale under the worst fault.",
            describe_latency(self.cost(keyspace)?),
            stale.percent()
        );
        Some(self.recommend("Every data centre keeps serving", keyspace, reason))
    }

    fn has_lost_writes(&self, keyspace: Keyspace) -> bool {
        self.losses.iter().any(|it| is_same(it.keyspace, keyspace))
    }

    fn for_carts(&self) -> Option<Recommendation> {
        let (siblings, lww): (Vec<&Cart>, Vec<&Cart>) =
            self.carts.iter().partition(|it| it.keyspace.experiment == Experiment::SiblingCart);
        let intact = siblings.into_iter().filter(|it| it.lost() == 0);
        let cart =
            intact.max_by(|a, b| a.adds_accepted.value().total_cmp(&b.adds_accepted.value()))?;
        let lww = lww.into_iter().find(|it| it.keyspace.is_sloppy == cart.keyspace.is_sloppy)?;
        let reason = format!(
            "The policy siblings lost none of {} items, where last-write-wins lost {} of {}. It accepted {} of adds \
             during the {}. The application must merge the siblings that {} of reads returned{}.",
            count(cart.items()),
            count(lww.lost()),
            count(lww.items()),
            cart.adds_accepted.percent(),
            cart.fault,
            cart.reads_with_siblings.percent(),
            if cart.keyspace.is_sloppy { ", and tolerate stale reads" } else { "" }
        );
        Some(self.recommend("No lost updates, as for a cart", cart.keyspace, reason))
    }

    fn cost(&self, keyspace: Keyspace) -> Option<&Cost> {
        self.costs.iter().find(|it| it.keyspace.quorum_label() == keyspace.quorum_label())
    }

    /// Returns the availability of the same quorums under each fault.
    pub(super) fn under_faults(&self, keyspace: Keyspace) -> Vec<&Availability> {
        self.availability.iter().filter(|it| is_same(it.keyspace, keyspace)).collect()
    }

    fn describe_availability(&self, keyspace: Keyspace) -> String {
        let faults = self.under_faults(keyspace).into_iter();
        let places = faults.flat_map(|fault| fault.lasting().iter().map(move |it| (fault, it)));
        let mut clauses = places.map(|(fault, it)| {
            let place = match it.side {
                _ if it.datacentre.is_some() => &format!("in {}", fault.place(it)),
                Side::Majority => "in a partition's majority",
                Side::Minority => "in its minority",
                _ => "with a node down",
            };
            format!("{} of reads and {} of writes {place}", it.reads.percent(), it.writes.percent())
        });
        format!("It served {}.", clauses.join("; "))
    }
}

/// Whether two keyspaces, of any experiments, have the same quorums.
fn is_same(one: Keyspace, other: Keyspace) -> bool {
    one.levels() == other.levels() && one.is_sloppy == other.is_sloppy
}

fn describe_latency(cost: &Cost) -> String {
    let mut sentences = cost.places().into_iter().map(|(datacentre, latencies)| {
        let [read, write] = latencies.map(|it| latency(it.latency_us.p50));
        let place = datacentre.map_or_default(|name| format!(" in {name}"));
        format!("The median read{place} took {read}, and the median write {write}.")
    });
    sentences.join(" ")
}
