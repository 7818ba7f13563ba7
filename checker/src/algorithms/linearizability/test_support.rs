//! Runs the parts of a [`decision`](super::decision) one by one, which a history cannot make it do.

use super::backjumping::{Backjumping, Problem, Progress};
use super::explanation::Explained;
use super::window::{Readers, Window};
use crate::ledger::Ledger;
use crate::model::{KeyValue, Register};
use crate::search::{Budget, Found, Meter, observed, recorded, search};

/// What the parts of a decision say about a history of one key.
pub struct Parts {
    /// The order that backjumping finds, as numbers of entries.
    pub order: Option<Vec<u32>>,
    /// Whether a window around the suspects has no valid order.
    pub is_refuted: bool,
}

impl Parts {
    /// Examines `ledger` as a register; `suspects` are ascending numbers of entries.
    pub fn of_register(model: &Register, ledger: &Ledger, suspects: &[u32]) -> Option<Parts> {
        Parts::of(model, ledger, suspects)
    }

    /// Examines `ledger` as a key with appends.
    pub fn of_key_value(ledger: &Ledger, suspects: &[u32]) -> Option<Parts> {
        Parts::of(&KeyValue::of(ledger, &entries(ledger))?, ledger, suspects)
    }

    fn of<M: Explained>(model: &M, ledger: &Ledger, suspects: &[u32]) -> Option<Parts> {
        let (all, budget) = (recorded(model, ledger, &entries(ledger)).ok()?, Budget::default());
        let calls = observed(model, all.clone());
        let problem = Problem::of(model.accesses(&calls)?, &calls);
        let order = match Backjumping::new(&problem).run(&budget, &mut Meter::default()) {
            Ok(Progress::Order(order)) => {
                Some(order.into_iter().map(|at| calls[at as usize].entry).collect())
            }
            _ => None,
        };
        let is_refuted = [Readers::Suspects, Readers::All].into_iter().any(|readers| {
            Window::around(model, &all, suspects, readers).is_some_and(|window| {
                let (model, part) = window.part(model);
                matches!(search(&model, &observed(&model, part), &budget).0, Found::None(_))
            })
        });
        Some(Parts { order, is_refuted })
    }
}

fn entries(ledger: &Ledger) -> Vec<u32> {
    (0..ledger.entries().len() as u32).collect()
}
