//! A client's write to a key of a `siblings` keyspace, as executed by the primary that numbers it.
//!
//! This module only decides: it returns the record to store, or why the write is refused. A refusal
//! is definite: no dot was assigned and no counter advanced, because nothing was stored. (If no
//! primary is reachable, stand-ins refuse writes that would leave too many siblings in their hints,
//! see [`Hints::hold`](crate::replication::handoff::Hints::hold).)
//!
//! Siblings that no client merges are refused, not dropped. Dropping the oldest would silently lose
//! acknowledged writes, and keeping all would let the record grow until no frame can carry it. A
//! write is refused only if it leaves *more* siblings than before. So a merge is always accepted,
//! even if replicas that were partitioned from each other have together more siblings than the
//! limit. A join is never refused.
//!
//! Source: Riak's `max_siblings` (a count above which writes fail), added after the "sibling
//! explosions" that its operators reported.

use bytes::Bytes;

use super::branches::Branches;
use super::context::Context;
use super::dot::Actor;
use super::record::{Kind, Record};
use super::siblings::Siblings;
use crate::bug::Bug;
use crate::config::Keyspace;

/// The longest record, in bytes, that a sibling update may create. Replicas and stand-ins on
/// different sides of a partition may each create one, and the join of up to 15 of them must still
/// fit into a frame of 16 MiB.
pub const RECORD_BYTES: usize = 1 << 20;

/// A client's write to a key of a `siblings` keyspace.
pub struct Write<'a> {
    /// The causal history that the client had read.
    pub context: &'a Context,
    /// The actor that numbers the write.
    pub actor: &'a Actor,
    /// Counters up to here may have been assigned by the actor to writes whose tombstones are
    /// forgotten.
    pub floor: u64,
    /// Time of the write in microseconds since 1970, by the clock of the node that numbers it; only
    /// server vectors store it.
    pub wall_micros: u64,
    /// The new value; `None` deletes.
    pub value: Option<Bytes>,
}

/// Why a write is refused: its key has too many unmerged siblings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SiblingLimit {
    /// There would be more siblings than the keyspace allows.
    #[error("this key has {held} siblings, and its keyspace allows {allowed}")]
    Many {
        /// The number of siblings now.
        held: usize,
        /// The limit of the keyspace.
        allowed: usize,
    },
    /// The record would be too long to exchange between nodes; its length in bytes.
    #[error("the siblings of this key would be {0} bytes")]
    Long(usize),
}

impl SiblingLimit {
    /// Refuses a write that leaves more siblings than allowed and more than the `held` ones before
    /// it, or whose `record` is longer than `record_bytes`.
    pub fn look(
        record: &Record,
        held: usize,
        allowed: usize,
        record_bytes: usize,
    ) -> Result<(), SiblingLimit> {
        if record.siblings() > allowed.max(held) {
            return Err(SiblingLimit::Many { held, allowed });
        }
        match record.encode().len() {
            bytes if bytes > record_bytes => Err(SiblingLimit::Long(bytes)),
            _ => Ok(()),
        }
    }
}

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    /// The record to store.
    pub record: Record,
    /// The context for the client's next write: it covers no sibling that the client has not read.
    pub context: Context,
}

impl Write<'_> {
    /// Applies the write to the node's copy `own`, and returns the record to store; its encoding
    /// has at most `record_bytes`.
    ///
    /// *Requires* that `own` is a record of the kind these `settings` select, and knows every dot
    /// that the actor has assigned for this key.
    pub fn over(
        self,
        own: Option<Record>,
        settings: &Keyspace,
        record_bytes: usize,
    ) -> Result<Written, SiblingLimit> {
        let held = own.as_ref().map_or(0, Record::siblings);
        let (record, context) = self.number(own, settings);
        SiblingLimit::look(&record, held, settings.siblings_allowed(), record_bytes)?;
        Ok(Written { record, context })
    }

    fn number(self, own: Option<Record>, settings: &Keyspace) -> (Record, Context) {
        let Write { context, actor, floor, wall_micros, value } = self;
        if Kind::of(settings) == Kind::Branches {
            let mut branches = match own {
                Some(Record::Branches(branches)) => branches,
                _ => Branches::default(),
            };
            let clock = branches.update(context, actor, wall_micros, settings.vector_limit, value);
            return (Record::Branches(branches), Context::from(clock));
        }
        let mut siblings = match own {
            Some(Record::Siblings(siblings)) => siblings,
            _ => Siblings::default(),
        };
        siblings.number_above(floor, actor);
        let dot = siblings.update(context, actor.clone(), value);
        if Bug::VectorPruned.is_planted() {
            siblings.prune(2);
        }
        let context = siblings.context_of_writer(&dot);
        (Record::Siblings(siblings), context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Causality, Policy};
    use crate::replication::version::test_records::node;

    const BOTH: [Causality; 2] = [Causality::Dotted, Causality::ServerVector];

    fn settings(causality: Causality, max_siblings: usize) -> Keyspace {
        let policy = Policy::Siblings;
        Keyspace { policy, causality, max_siblings: Some(max_siblings), ..Keyspace::default() }
    }

    /// Writes through another server each time, so that server vectors keep the siblings too.
    fn written(
        own: Option<Record>,
        context: &Context,
        server: &str,
        settings: &Keyspace,
    ) -> Result<Record, SiblingLimit> {
        let (actor, value) = (Actor::new(node(server), 1), Some(Bytes::from(server.to_owned())));
        let write = Write { context, actor: &actor, floor: 0, wall_micros: 1, value };
        write.over(own, settings, 1 << 20).map(|written| written.record)
    }

    fn crowd(count: usize, settings: &Keyspace) -> Record {
        let one =
            |i: usize| written(None, &Context::default(), &format!("n{i}"), settings).unwrap();
        (1..count).fold(one(0), |crowd, i| crowd.join(one(i)))
    }

    #[test]
    fn a_write_that_would_make_one_sibling_too_many_is_refused() {
        for causality in BOTH {
            let settings = settings(causality, 3);
            let two = crowd(2, &settings);
            let three = written(Some(two), &Context::default(), "n9", &settings).unwrap();
            assert_eq!(three.siblings(), 3, "{causality:?}");
            let refused = written(Some(three), &Context::default(), "n8", &settings);
            assert_eq!(refused, Err(SiblingLimit::Many { held: 3, allowed: 3 }), "{causality:?}");
        }
    }

    #[test]
    fn a_write_that_leaves_no_more_than_there_were_is_taken_also_beyond_the_limit() {
        for causality in BOTH {
            let settings = settings(causality, 3);
            let crowd = crowd(6, &settings);
            let seen_one = written(None, &Context::default(), "n0", &settings).unwrap().context();
            let exchanged = written(Some(crowd.clone()), &seen_one, "n9", &settings).unwrap();
            assert_eq!(exchanged.siblings(), 6, "{causality:?}: one went, one came");
            let merged = written(Some(crowd.clone()), &crowd.context(), "n9", &settings).unwrap();
            assert_eq!(merged.values(), ["n9"], "{causality:?}");
            let refused = written(Some(crowd), &Context::default(), "n9", &settings);
            assert_eq!(refused, Err(SiblingLimit::Many { held: 6, allowed: 3 }), "{causality:?}");
        }
    }

    #[test]
    fn a_record_too_long_to_exchange_is_refused() {
        for causality in BOTH {
            let actor = Actor::new(node("n1"), 1);
            let (context, value) = (Context::default(), Some(Bytes::from(vec![0; 100])));
            let write = Write { context: &context, actor: &actor, floor: 0, wall_micros: 1, value };
            let refused = write.over(None, &settings(causality, 3), 100);
            assert!(matches!(refused, Err(SiblingLimit::Long(101..))), "{refused:?}");
        }
    }

    #[test]
    fn the_causality_of_the_keyspace_decides_what_is_held() {
        for (causality, kind) in BOTH.into_iter().zip([Kind::Siblings, Kind::Branches]) {
            assert_eq!(crowd(2, &settings(causality, 3)).kind(), kind);
        }
    }
}
