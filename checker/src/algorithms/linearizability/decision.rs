//! Decides whether the calls of one key have a valid order, with the searches that apply to them.
//!
//! For registers and keys with appends, [`backjumping`](super::backjumping) looks for an order
//! first. An order counts only if the model accepts it. Whenever that search stalls, the general
//! [`search`](crate::search) examines the [`Window`] around the operations in conflict, which proves
//! a violation without exhausting the history before it. The allowance for a stall grows until it is
//! a small share of the budget; the rest goes to the general search of all calls.

use super::backjumping::{Backjumping, Problem, Progress};
use super::explanation::Explained;
use super::window::{Readers, Window};
use crate::model::Model;
use crate::search::{
    Budget, Effort, Found, Interval, Meter, Spent, Stuck, metered, observed, order as find_order,
};

/// The search of a window may take so many times the allowance of the stall.
const WINDOW_FACTOR: usize = 4;

/// An allowance is at most this part of the budget, and all stalls take about eight such parts.
const BUDGET_PARTS: usize = 32;

/// With at most so many open calls at a time, the general search takes a few steps for each call.
const FEW_OPEN_CALLS: usize = 6;

/// The steps for each call that the general search then gets, once stalls have become costly.
const STEPS_PER_CALL: usize = 16;

/// A part of the history without a valid order, and how far its search got.
pub(crate) struct Violation<M: Model> {
    pub(crate) window: Window<M::Call>,
    pub(crate) stuck: Stuck<M::State>,
}

/// The result for one key.
pub(crate) enum Decision<M: Model> {
    /// There is a valid order. It is given as numbers of entries, if it was requested and recording
    /// it was within the budget.
    Valid(Option<Vec<u32>>),
    /// There is no valid order.
    Invalid(Violation<M>),
    /// The search gave up at this limit. The history is valid up to this line.
    Spent(Spent, u32),
}

/// Decides `intervals`, which are all operations that `model` must explain.
pub(crate) fn decide<M: Explained>(
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
    wants_order: bool,
) -> (Decision<M>, Effort) {
    let calls = observed(model, intervals.to_vec());
    let meter = Meter::default();
    let mut searches =
        Searches { model, intervals, calls, budget, wants_order, meter, valid_until: 0 };
    let decision = searches.run_backjumping().unwrap_or_else(|| searches.search_all(budget));
    (decision, searches.meter.effort())
}

struct Searches<'a, M: Model> {
    model: &'a M,
    intervals: &'a [Interval<M::Call>],
    /// The intervals without what no operation observes.
    calls: Vec<Interval<M::Call>>,
    budget: &'a Budget,
    wants_order: bool,
    meter: Meter,
    /// The line up to which backjumping has found an order.
    valid_until: u32,
}

impl<M: Explained> Searches<'_, M> {
    /// Returns `None` if the key is left to the general search.
    fn run_backjumping(&mut self) -> Option<Decision<M>> {
        let problem = Problem::of(self.model.accesses(&self.calls)?, &self.calls);
        let decision = self.examine_stalls(&mut Backjumping::new(&problem));
        self.meter.give_back(self.meter.held());
        decision
    }

    fn examine_stalls(&mut self, search: &mut Backjumping<'_>) -> Option<Decision<M>> {
        let (calls, mut stalled) = (self.calls.len(), 0);
        let mut next_attempt = 4 * calls;
        loop {
            let progress = search.run(self.budget, &mut self.meter);
            self.valid_until = search.furthest_line();
            let is_exhausted = match progress {
                Ok(Progress::Order(order)) => return self.accept(&order),
                Ok(Progress::Stalled) => false,
                Ok(Progress::Exhausted) => true,
                Err(Spent::Bytes(_)) => return None,
                Err(spent) => return Some(Decision::Spent(spent, self.valid_until)),
            };
            let allowance = search.allowance();
            if let Some(violation) = self.refute(&search.suspects(), WINDOW_FACTOR * allowance) {
                return Some(Decision::Invalid(violation));
            }
            let used = self.meter.effort().configurations;
            let share = self.budget.configurations / BUDGET_PARTS;
            if is_exhausted || allowance > share || used > 2 * calls + 8 * share {
                return None;
            }
            // With few clients, the general search may be the faster one.
            let was_cheap = stalled <= calls / 4;
            stalled += allowance / 2;
            let is_promising = was_cheap && stalled > calls / 4 && has_few_open(&self.calls);
            if is_promising || used >= next_attempt {
                let steps = if is_promising { used.max(STEPS_PER_CALL * calls) } else { used };
                next_attempt = 8 * steps;
                match self.search_all(&self.limited(steps)) {
                    Decision::Spent(..) => {}
                    decision => return Some(decision),
                }
            }
        }
    }

    /// Returns the budget that ends after so many more `configurations`.
    fn limited(&self, configurations: usize) -> Budget {
        let limit = self.meter.effort().configurations + configurations;
        Budget { configurations: limit.min(self.budget.configurations), ..self.budget.clone() }
    }

    fn accept(&self, order: &[u32]) -> Option<Decision<M>> {
        let calls = || order.iter().map(|at| &self.calls[*at as usize]);
        let is_valid = is_complete(&self.calls, order) && is_valid(self.model, calls());
        debug_assert!(is_valid, "backjumping built an invalid order: {order:?}");
        let entries = || calls().map(|call| call.entry).collect();
        is_valid.then(|| Decision::Valid(self.wants_order.then(entries)))
    }

    /// Searches the windows around the sets of `suspects`, each for at most so many `configurations`.
    fn refute(&mut self, suspects: &[Vec<u32>], configurations: usize) -> Option<Violation<M>> {
        let narrow = suspects.iter().map(|set| (set, Readers::Suspects));
        narrow.chain(suspects.last().map(|set| (set, Readers::All))).find_map(|(set, readers)| {
            let entries: Vec<u32> = set.iter().map(|at| self.calls[*at as usize].entry).collect();
            let window = Window::around(self.model, self.intervals, &entries, readers)?;
            let (model, part) = window.part(self.model);
            let budget = self.limited(configurations);
            match metered(&model, &observed(&model, part), &budget, &mut self.meter) {
                Found::None(stuck) => Some(Violation { window, stuck }),
                Found::Order | Found::Spent(..) => None,
            }
        })
    }

    fn search_all(&mut self, budget: &Budget) -> Decision<M> {
        let (model, calls) = (self.model, &self.calls);
        match metered(model, calls, budget, &mut self.meter) {
            Found::Order if self.wants_order => {
                Decision::Valid(find_order(model, calls, self.budget))
            }
            Found::Order => Decision::Valid(None),
            Found::Spent(spent, line) => Decision::Spent(spent, line.max(self.valid_until)),
            Found::None(stuck) => {
                let window = Window::whole(self.intervals);
                Decision::Invalid(Violation { window, stuck })
            }
        }
    }
}

/// Whether at most [`FEW_OPEN_CALLS`] of `calls`, which are sorted by invocation, are ever open at once.
fn has_few_open<C>(calls: &[Interval<C>]) -> bool {
    let mut returns = Vec::new();
    calls.iter().all(|call| {
        returns.retain(|line| *line > call.invoked);
        returns.push(call.returned);
        returns.len() <= FEW_OPEN_CALLS
    })
}

/// Whether `order` has no call twice, and every call that must take effect.
fn is_complete<C>(calls: &[Interval<C>], order: &[u32]) -> bool {
    let mut is_placed = vec![false; calls.len()];
    order.iter().all(|at| !std::mem::replace(&mut is_placed[*at as usize], true))
        && calls.iter().zip(is_placed).all(|(call, is_placed)| is_placed || !call.is_certain())
}

/// Whether `order` respects real time, and `model` accepts it.
fn is_valid<'i, M: Model<Call: 'i>>(
    model: &M,
    mut order: impl Iterator<Item = &'i Interval<M::Call>>,
) -> bool {
    let step = |(state, latest): (M::State, u32), it: &Interval<M::Call>| {
        let latest = latest.max(it.invoked);
        (latest < it.returned).then_some((model.step(&state, &it.call)?, latest))
    };
    order.try_fold((model.init(), 0), step).is_some()
}
