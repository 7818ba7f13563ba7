//! Counts the items that shopping carts lost, and the reads that returned siblings.
//!
//! An item is lost if its add was acknowledged, and no replica has it after convergence. One overwrite can
//! lose many items, so confidence intervals count carts as the independent samples.

use std::collections::BTreeMap;

use checker::{Function, History, Operation, Value};
use itertools::Itertools as _;
use serde::Serialize;

use super::availability::clients_of_live_nodes;
use super::convergence::time_to_quiescence;
use super::{Keyspace, Runs, Share};
use crate::text::wording;

/// The carts of one keyspace.
#[derive(Debug, Serialize)]
pub(super) struct Cart {
    pub(super) keyspace: Keyspace,
    pub(super) fault: String,
    /// Items of carts that were last used before the fault.
    pub(super) lost_without_fault: Share,
    /// Items of the other carts.
    pub(super) lost_with_fault: Share,
    pub(super) reads_with_siblings: Share,
    /// Adds that were acknowledged during the fault, on all running nodes.
    pub(super) adds_accepted: Share,
}

/// The counts of some carts.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Counts {
    pub(super) carts: u64,
    pub(super) items: u64,
    pub(super) lost: u64,
    pub(super) reads: u64,
    pub(super) reads_with_siblings: u64,
}

impl Cart {
    pub(super) fn of(runs: &Runs<'_>) -> Cart {
        let mut before = Counts::default();
        let mut during = Counts::default();
        // Without convergence, an item that no replica has may still be in a hint.
        for history in runs.histories.iter().filter(|it| time_to_quiescence(it).is_some()) {
            let fault_start = history.faults().first().and_then(|it| it.asked.or(it.begin));
            for cart in by_key(history, &runs.cell.keyspace).values() {
                let uses = cart.iter().filter(|it| it.f != Function::ReadReplica);
                let last_use = uses.map(|it| it.ended.unwrap_or(u64::MAX)).max();
                let counts = if last_use < fault_start { &mut before } else { &mut during };
                counts.add_cart(cart);
            }
        }
        let adds = clients_of_live_nodes(runs.cell).map(|it| it.writes).collect_vec();
        Cart {
            keyspace: runs.keyspace,
            fault: runs.cell.fault.clone(),
            lost_without_fault: Share::correlated(before.lost, before.items, before.carts),
            lost_with_fault: Share::correlated(during.lost, during.items, during.carts),
            reads_with_siblings: Share::correlated(
                before.reads_with_siblings + during.reads_with_siblings,
                before.reads + during.reads,
                before.carts + during.carts,
            ),
            adds_accepted: Share::correlated(
                adds.iter().map(|it| it.latency_us.count).sum(),
                adds.iter().map(|it| it.due).sum(),
                during.carts,
            ),
        }
    }

    pub(super) fn shares(&self) -> [Share; 4] {
        [
            self.lost_without_fault,
            self.lost_with_fault,
            self.reads_with_siblings,
            self.adds_accepted,
        ]
    }

    /// Returns the headings of [`Cart::shares`].
    pub(super) fn headings(&self) -> [String; 4] {
        let lost = format!("items lost, {}", self.fault);
        ["items lost, no fault", &lost, "reads with siblings", "adds accepted"].map(str::to_owned)
    }

    pub(super) fn label(&self) -> String {
        format!("{}, {}", self.keyspace.policy_in_words(), self.keyspace.quorum())
    }

    pub(super) fn lost(&self) -> u64 {
        self.lost_without_fault.count + self.lost_with_fault.count
    }

    pub(super) fn items(&self) -> u64 {
        self.lost_without_fault.total + self.lost_with_fault.total
    }
}

impl Counts {
    /// Adds the operations of a cart, unless its final content is unknown.
    pub(super) fn add_cart(&mut self, operations: &[&Operation]) {
        let successful = |f: Function| operations.iter().filter(move |it| it.f == f && it.is_ok());
        let copies =
            successful(Function::ReadReplica).filter_map(|it| it.reply()?.elements()).collect_vec();
        if copies.is_empty() {
            return;
        }
        let kept = copies.concat().into_iter().map(Value::Int).collect_vec();
        self.carts += 1;
        for add in successful(Function::Add) {
            self.items += 1;
            self.lost += u64::from(!kept.contains(&add.argument));
        }
        for read in successful(Function::Read) {
            self.reads += 1;
            self.reads_with_siblings += u64::from(read.version.is_some());
        }
    }
}

fn by_key<'h>(history: &'h History, keyspace: &str) -> BTreeMap<&'h str, Vec<&'h Operation>> {
    let mut keys: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for operation in history.operations().iter().filter(|it| wording::workload(it) == keyspace) {
        keys.entry(operation.key.as_deref().unwrap_or_default()).or_default().push(operation);
    }
    keys
}
