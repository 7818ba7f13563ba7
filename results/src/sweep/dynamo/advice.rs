//! Chooses a configuration for each need.
//!
//! Theory decides which configurations qualify, and measurements choose among them or rule them out. A run without
//! an anomaly never qualifies one.

use itertools::Itertools as _;
use serde::Serialize;

use super::availability::Availability;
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

impl Recommendation {
    fn new(need: &'static str, keyspace: Keyspace, reason: String) -> Recommendation {
        let choice = format!(
            "{}, {} quorums, {}",
            keyspace.sizes(),
            keyspace.quorum(),
            keyspace.policy_in_words()
        );
        Recommendation { need, choice, reason }
    }
}

impl Tradeoffs {
    pub(super) fn advise(&self) -> Vec<Recommendation> {
        [self.for_speed(), self.for_fresh_reads(), self.for_carts()].into_iter().flatten().collect()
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
        if !keyspace.overlaps(self.setup.n) {
            reason += " Reads can stay stale for as long as a partition lasts.";
        }
        Some(Recommendation::new("Lowest latency, as for a cache", keyspace, reason))
    }

    /// Chooses the overlapping quorums whose rarer kind of answer is most frequent on the larger side of each fault.
    fn for_fresh_reads(&self) -> Option<Recommendation> {
        let candidates = self.costs.iter().filter(|cost| {
            let faults = self.under_faults(cost.keyspace);
            let was_fresh = cost.stale.count == 0 && faults.iter().all(|it| it.stale.count == 0);
            cost.keyspace.overlaps(self.setup.n) && !faults.is_empty() && was_fresh
        });
        let served = |cost: &Cost| -> f64 {
            let sides =
                self.under_faults(cost.keyspace).into_iter().filter_map(|it| it.sides.first());
            sides.map(|it| it.reads.value().min(it.writes.value())).sum()
        };
        // Larger quorums than necessary can only seem more available, by chance.
        let smallest = candidates.min_set_by_key(|it| it.keyspace.r + it.keyspace.w);
        let cost = smallest.into_iter().max_by(|a, b| served(a).total_cmp(&served(b)))?;
        let reason = format!(
            "Strict quorums with R + W > N overlap, so a read sees every acknowledged write, if clocks agree. {} {} \
             This is not linearizable: for that, or under clock skew, use the policy register or consensus.",
            describe_latency(cost),
            self.describe_availability(cost.keyspace)
        );
        Some(Recommendation::new("No stale reads", cost.keyspace, reason))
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
        Some(Recommendation::new("No lost updates, as for a cart", cart.keyspace, reason))
    }

    fn cost(&self, keyspace: Keyspace) -> Option<&Cost> {
        self.costs.iter().find(|it| it.keyspace.sizes() == keyspace.sizes())
    }

    /// Returns the availability of the same quorums under each fault.
    pub(super) fn under_faults(&self, keyspace: Keyspace) -> Vec<&Availability> {
        let is_same =
            |it: Keyspace| it.sizes() == keyspace.sizes() && it.is_sloppy == keyspace.is_sloppy;
        self.availability.iter().filter(|it| is_same(it.keyspace)).collect()
    }

    fn describe_availability(&self, keyspace: Keyspace) -> String {
        let sides = self.under_faults(keyspace).into_iter().flat_map(|it| &it.sides);
        let mut clauses = sides.map(|it| {
            let place = match it.side {
                Side::Majority => "in a partition's majority",
                Side::Minority => "in its minority",
                _ => "with a node down",
            };
            format!("{} of reads and {} of writes {place}", it.reads.percent(), it.writes.percent())
        });
        format!("It served {}.", clauses.join("; "))
    }
}

fn describe_latency(cost: &Cost) -> String {
    let [read, write] = [&cost.reads, &cost.writes].map(|it| latency(it.latency_us.p50));
    format!("The median read took {read}, and the median write {write}.")
}
