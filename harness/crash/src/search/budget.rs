//! How far a search goes. Without a time limit, only counts decide that until the verdict is invalid.

use std::time::Duration;

use super::lock;
use super::trial::Trial;

/// Without `--depth`, a search that has found a violation looks for further causes until this long after its start.
const INVALID_SEARCH_TIME: Duration = Duration::from_secs(30);

/// The states of a default search beyond its depth. Equal states count each time, so the choice does not depend on
/// which worker is first.
#[derive(Clone, Copy)]
pub(super) struct Budget {
    pub(super) systematic_states: usize,
    pub(super) random_states: usize,
    pub(super) failed_fsyncs: usize,
    /// The default depth is given up after this many distinct states, because a large server would take hours.
    default_depth_states: usize,
}

const COMMANDS: Budget = Budget {
    systematic_states: 2_000,
    random_states: 800,
    failed_fsyncs: 16,
    default_depth_states: 20_000,
};
const SERVER: Budget = Budget {
    systematic_states: 200,
    random_states: 48,
    failed_fsyncs: 2,
    default_depth_states: 1_000,
};

/// How much the states that are being checked matter.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    #[default]
    Required,
    /// The report notes if they are given up.
    DefaultDepth,
    /// They may show a worse symptom of a violation.
    Symptoms,
    /// Those of the [`Budget`].
    Extra,
    /// They use up the time limit.
    Optional,
}

impl Trial<'_> {
    pub(super) fn budget(&self) -> Budget {
        if self.subject.commands().is_some() { COMMANDS } else { SERVER }
    }

    /// Returns the previous stage.
    pub(super) fn enter(&self, stage: Stage) -> Stage {
        std::mem::replace(&mut *lock(&self.stage), stage)
    }

    pub(super) fn is_past_required(&self) -> bool {
        *lock(&self.stage) != Stage::Required
    }

    /// Whether to check another state. Required ones are given up only once the verdict is invalid.
    pub(super) fn has_budget(&self) -> bool {
        let options = &self.search.options;
        let stage = *lock(&self.stage);
        let is_past = |limit: Option<Duration>| limit.is_some_and(|it| self.start.elapsed() >= it);
        let limit = self.time_limit.or((!options.is_depth_required).then_some(INVALID_SEARCH_TIME));
        let is_decided = is_past(limit) && self.search.has_violation();
        let has_budget = (self.poll)()
            && match stage {
                Stage::Required => !is_decided,
                Stage::DefaultDepth => {
                    !is_decided
                        && (lock(&self.seen).len() < self.budget().default_depth_states
                            || self.time_limit.is_some() && !is_past(self.time_limit))
                }
                Stage::Symptoms => true,
                Stage::Extra => {
                    options.has_extra_states && !is_decided && !is_past(self.time_limit)
                }
                Stage::Optional => self.time_limit.is_some() && !is_past(self.time_limit),
            };
        if !has_budget && matches!(stage, Stage::Required | Stage::DefaultDepth) {
            self.search.report().has_given_up = true;
        }
        has_budget
    }
}
