//! `DEL`: supersedes every write that was acknowledged before it began, even if reads can miss those.
//!
//! | policy | version of the tombstone |
//! |---|---|
//! | `lww` | the wall clock |
//! | `register` | above all tags of a read that overlaps every write quorum, or else from a clock that never goes back |
//! | `siblings` | the context of such a read, or else of an ordinary one |

use std::sync::Arc;

use bytes::Bytes;
use tokio::time::timeout;

use super::{Change, Coordinator, found, written};
use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::config::{Policy, Quorum};
use crate::operation::{Condition, Operation};
use crate::replication::request::{Failure, Goal};
use crate::replication::version::{Context, Record, Tag};

/// A read of more than `r` replicas may take the request timeout divided by this.
const WIDE_READ_SHARE: u32 = 4;
/// By how much the clock for deletes may be ahead of the wall clock without being stored: a second.
const LEAD_MAX: u64 = 1_000_000 / Tag::MICROS_PER_COUNT;

/// The result of the read before a delete.
struct Lookup {
    record: Option<Record>,
    /// Whether the read has certainly found every acknowledged write.
    is_complete: bool,
}

impl Coordinator {
    /// Deletes `key`; returns whether a value was found.
    pub async fn delete(self: &Arc<Self>, key: Bytes) -> Result<bool, Failure> {
        let home = self.placement.home(&key);
        if self.is_atomic(&home) {
            let applied = self.apply(key, Operation::Delete(Condition::Present), false).await?;
            return Ok(applied.has_written);
        }
        let now_ms = self.replica.now_ms();
        let Lookup { record, is_complete } = self.look_up(&key, &home).await?;
        let existed = record.clone().is_some_and(|it| it.seen_at(now_ms).has_value());
        match (home.settings.policy, record) {
            (_, None) if Bug::DeleteNeedsValue.is_planted() => {}
            // The read has written any tombstone back to a quorum.
            (Policy::Register, None | Some(Record::Register { value: None, .. }))
                if is_complete => {}
            (Policy::Register, record) => {
                let by_clock = (!is_complete).then(|| self.counter_by_clock());
                let counter = record.and_then(|it| it.counter()).max(by_clock);
                self.delete_register(key, counter.unwrap_or(0)).await?;
            }
            (Policy::Siblings, None) => {}
            // Even a tombstone is written again, because it may be on one replica alone.
            (Policy::Siblings, Some(record)) => {
                let context = record.context().to_text(&key).into();
                self.write(key, Change { context, ..Change::default() }).await?;
            }
            _ => drop(self.write(key, Change::default()).await?),
        }
        Ok(existed)
    }

    /// A counter above those of all earlier writes: see [`TagClock`](crate::cluster::tag_clock::TagClock).
    fn counter_by_clock(&self) -> u64 {
        let wall = Tag::counter_at(self.clock.micros());
        if Bug::DeleteBehindFloor.is_planted() {
            return wall;
        }
        let counter = self.view.advance_tag_clock(wall.max(self.replica.floor()));
        if counter > wall + LEAD_MAX {
            // The floor is stored, so the clock stays ahead if all nodes restart. Writes count from
            // it, so it must stay below the clocks of the other nodes.
            self.replica.raise_floor(counter - LEAD_MAX / 10);
        }
        counter
    }

    async fn look_up(self: &Arc<Self>, key: &Bytes, home: &Home) -> Result<Lookup, Failure> {
        let wide = self.placement.get().overlapping_read(home);
        let (is_strict, overlaps) =
            (home.settings.quorum == Quorum::Strict, wide == home.settings.r);
        if !overlaps && home.settings.policy != Policy::Lww {
            let read = self.begin_read(key.clone(), Some(wide)).end();
            if let Ok(Ok(record)) =
                timeout(self.request_timeout() / WIDE_READ_SHARE, read).await.map(found)
            {
                return Ok(Lookup { record, is_complete: is_strict });
            }
        }
        let record = found(self.begin_read(key.clone(), None).end().await)?;
        Ok(Lookup { record, is_complete: is_strict && overlaps })
    }

    /// Writes a tombstone whose tag exceeds `counter`.
    async fn delete_register(self: &Arc<Self>, key: Bytes, counter: u64) -> Result<(), Failure> {
        let home = self.writable_home(&key)?;
        self.check_pair(&key, None)?;
        self.stats.writes.add();
        let goal = Goal::WriteAbove(self.write_of(None, Context::default()), counter);
        let levels = (home.settings.r, home.settings.w);
        written(self.begin_goal(key, home, goal, levels).end().await).map(drop)
    }
}
