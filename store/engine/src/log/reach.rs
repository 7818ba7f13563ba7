//! How far the log is appended and synced, and when the next sync must begin.
//!
//! Writers continue while a sync runs. A sync therefore covers exactly what was appended *before* it began,
//! however far the log has come when it ends.
//!
//! ```text
//!             synced             claim           appended
//! sequences ────┼─────────────────┼──────────────────┼────>
//!     durable      once it is done    by the next sync
//! ```
//!
//! Only one sync runs at a time, and one more then covers everything appended meanwhile. Two concurrent syncs
//! could not be told apart: for one file handle, the kernel reports a lost page to only one of them, and the
//! other succeeds. For the same reason no sync is trusted after one has failed.
//!
//! Order of calls: `(append* begin append* end)*`. Invariant: `synced <= claim <= appended`, and none of them
//! ever decreases. Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020; Linux,
//! `errseq_t`.

use std::time::Instant;

/// How far the log is appended and synced, as sequence numbers.
#[derive(Debug)]
pub(super) struct SyncProgress {
    /// The last sequence that was handed to the system.
    appended: u64,
    /// The last sequence up to which everything is durable.
    synced: u64,
    is_under_way: bool,
    /// When a sync must begin for records that no sync covers yet. `None` if there are none, or if no sync
    /// was promised.
    due: Option<Instant>,
    has_failed: bool,
}

/// What a sync will have made durable when it succeeds. Each sync has exactly one claim, so it can neither be
/// copied nor created elsewhere.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Claim {
    up_to: u64,
}

impl Claim {
    fn up_to(self) -> u64 {
        self.up_to
    }
}

/// What a thread must do that wants everything appended so far to be durable.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SyncAction {
    /// Nothing: everything is durable.
    Done,
    /// Wait for the sync in progress, then ask again.
    Wait,
    /// Run a sync, then report the result to [`SyncProgress::end`].
    Sync(Claim),
    /// Give up: a sync failed, so it is unknown what is durable.
    Failed,
}

impl SyncProgress {
    /// Creates the state of a log that ends at `synced` and is durable.
    pub(super) fn of(synced: u64) -> SyncProgress {
        let (is_under_way, due, has_failed) = (false, None, false);
        SyncProgress { appended: synced, synced, is_under_way, due, has_failed }
    }

    /// Records that everything up to `last` was handed to the system, and that a sync of it must begin by
    /// `due`. Does not postpone the time that is already set for earlier records. Returns whether a time was
    /// set that was not set before.
    ///
    /// *Requires* that `last` is greater than all sequences appended before.
    pub(super) fn append(&mut self, last: u64, due: Option<Instant>) -> bool {
        assert!(last > self.appended, "{last} is appended after {}", self.appended);
        self.appended = last;
        let was_due = self.due.is_some();
        self.due = self.due.or(due);
        !was_due && self.due.is_some()
    }

    /// Begins a sync of everything appended so far, unless there is nothing to sync or a sync is in progress.
    pub(super) fn begin(&mut self) -> SyncAction {
        if self.has_failed {
            return SyncAction::Failed;
        }
        if self.is_under_way {
            return SyncAction::Wait;
        }
        if self.is_synced() {
            return SyncAction::Done;
        }
        (self.is_under_way, self.due) = (true, None);
        SyncAction::Sync(Claim { up_to: self.appended })
    }

    /// Ends the sync of `claim`. After a success, everything in the claim is durable. After a failure, it
    /// stays unknown what is.
    pub(super) fn end(&mut self, claim: Claim, succeeded: bool) {
        let up_to = claim.up_to();
        assert!(self.is_under_way, "no sync is in progress");
        assert!(self.synced < up_to && up_to <= self.appended, "{up_to} was claimed of {self:?}");
        self.is_under_way = false;
        if succeeded {
            self.synced = up_to;
        } else {
            (self.has_failed, self.due) = (true, None);
        }
    }

    /// The last sequence up to which everything is durable.
    pub(super) fn synced(&self) -> u64 {
        self.synced
    }

    /// Whether everything that was appended is durable.
    pub(super) fn is_synced(&self) -> bool {
        self.synced == self.appended
    }

    /// When the next sync must begin.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::*;

    fn begin(reach: &mut SyncProgress) -> Claim {
        match reach.begin() {
            SyncAction::Sync(claim) => claim,
            other => panic!("{other:?} of {reach:?}"),
        }
    }

    #[test]
    fn a_sync_proves_what_was_appended_before_it_began_and_only_once_it_is_done() {
        let mut reach = SyncProgress::of(4);
        reach.append(6, None);
        let claim = begin(&mut reach);
        assert_eq!(reach.synced(), 4, "the sync has only begun");
        reach.append(9, None);
        assert_eq!(reach.synced(), 4);
        reach.end(claim, true);
        assert_eq!((reach.synced(), reach.is_synced()), (6, false), "9 came too late");
        let claim = begin(&mut reach);
        reach.end(claim, true);
        assert_eq!((reach.synced(), reach.begin()), (9, SyncAction::Done));
    }

    #[test]
    fn what_comes_during_a_sync_waits_for_one_more_and_not_for_many() {
        let mut reach = SyncProgress::of(0);
        reach.append(1, None);
        let claim = begin(&mut reach);
        for last in 2..5 {
            reach.append(last, None);
            assert_eq!(reach.begin(), SyncAction::Wait);
        }
        reach.end(claim, true);
        let claim = begin(&mut reach);
        reach.end(claim, true);
        assert_eq!(reach.begin(), SyncAction::Done);
    }

    #[test]
    fn a_sync_is_due_an_interval_after_the_first_write_that_none_has_begun_for() {
        let begun = Instant::now();
        let at = |seconds| Some(begun + Duration::from_secs(seconds));
        let mut reach = SyncProgress::of(0);
        assert_eq!(reach.due(), None);
        assert!(reach.append(1, at(10)), "newly due");
        assert!(!reach.append(2, at(12)), "the second write does not postpone the sync");
        assert_eq!(reach.due(), at(10));
        let claim = begin(&mut reach);
        assert_eq!(reach.due(), None, "the sync in progress covers both writes");
        assert!(reach.append(3, at(21)));
        reach.end(claim, true);
        assert_eq!(reach.due(), at(21), "no sync covers the third write yet");
    }

    #[test]
    fn after_a_sync_that_failed_nothing_is_called_synced_any_more() {
        let mut reach = SyncProgress::of(0);
        reach.append(1, None);
        let claim = begin(&mut reach);
        reach.append(2, Some(Instant::now()));
        reach.end(claim, false);
        assert_eq!((reach.synced(), reach.due(), reach.begin()), (0, None, SyncAction::Failed));
    }

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Append(u64),
        Begin,
        End,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![(1u64..4).prop_map(Step::Append), Just(Step::Begin), Just(Step::End)]
    }

    proptest! {
        #[test]
        fn synced_is_what_a_finished_sync_had_before_it_and_due_is_what_none_had(
            steps in prop::collection::vec(step(), 0..60),
        ) {
            let mut reach = SyncProgress::of(0);
            let (mut appended, mut begun, mut under_way, mut proved) = (0, 0, None, 0);
            for step in steps {
                match step {
                    Step::Append(more) => {
                        appended += more;
                        reach.append(appended, Some(Instant::now()));
                    }
                    Step::Begin => match reach.begin() {
                        SyncAction::Sync(claim) => {
                            prop_assert!(under_way.is_none() && proved < appended);
                            begun = appended;
                            under_way = Some(claim);
                        }
                        SyncAction::Wait => prop_assert!(under_way.is_some()),
                        other => prop_assert_eq!((other, proved), (SyncAction::Done, appended)),
                    },
                    Step::End => if let Some(claim) = under_way.take() {
                        reach.end(claim, true);
                        proved = begun;
                    },
                }
                prop_assert_eq!(reach.synced(), proved);
                prop_assert_eq!(reach.due().is_some(), appended > begun);
            }
        }
    }
}
