//! Records the orders that led to configurations, as linked steps.
//!
//! Recording costs memory, so it is on only if the caller asks for an order.

/// A tree of steps; each refers to the step before it.
#[derive(Default)]
pub(super) struct Trails {
    is_kept: bool,
    /// The previous step, and the interval that took effect in this one.
    steps: Vec<(u32, u32)>,
}

/// The trail without any step.
pub(super) const START: u32 = u32::MAX;

impl Trails {
    /// Returns trails that are recorded.
    pub(super) fn kept() -> Trails {
        Trails { is_kept: true, steps: Vec::new() }
    }

    /// Returns `trail` extended by `interval`.
    pub(super) fn step(&mut self, trail: u32, interval: u32) -> u32 {
        if !self.is_kept {
            return START;
        }
        self.steps.push((trail, interval));
        self.steps.len() as u32 - 1
    }

    /// Returns the intervals that took effect along `trail`, first to last.
    pub(super) fn along(&self, mut trail: u32) -> Vec<u32> {
        let mut order = Vec::new();
        while trail != START {
            let (before, interval) = self.steps[trail as usize];
            order.push(interval);
            trail = before;
        }
        order.reverse();
        order
    }

    /// Returns how many bytes a step takes; zero if trails are not recorded.
    pub(super) fn bytes(&self) -> usize {
        if self.is_kept { 16 } else { 0 }
    }
}
