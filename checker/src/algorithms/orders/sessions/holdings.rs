//! Adds constraints on the order of writes from databases: a read returns the newest write that its
//! server held.
//!
//! For each session, an edge leads from its last write of the key in the read's database to the
//! write that was returned. If writes are not monotonic, it starts from what the session's reads
//! had returned. A write is also newer than everything its server held when it accepted the write.
//! So the reads of that write only add edges from what their servers held besides.

use crate::algorithms::orders::clocks::{Halted, Visitor};
use crate::algorithms::orders::registers::Source;
use crate::algorithms::orders::sessions::arrows::{Arrow, Arrows, OrderReason, Within};
use crate::algorithms::orders::sessions::database;
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::algorithms::orders::writers::Writers;

impl Arrows<'_, '_> {
    /// Adds an edge from the writes in each database to the newest one, which the read returned.
    pub(crate) fn of_databases(&mut self, within: &Within<'_>) -> Result<(), Halted> {
        let (registers, promises) = (self.registers, self.promises);
        let (writes, follow) = (
            self.has(SessionGuarantee::MonotonicWrites),
            self.has(SessionGuarantee::WritesFollowReads),
        );
        if follow && let Err(cycle) = within.order {
            self.circle = Some(cycle.clone());
            return Ok(());
        }
        // Monotonic writes alone say nothing about the database of a later read.
        let has_any = follow || writes && promises.len() > 1;
        if !has_any {
            return Ok(());
        }
        let places = if writes {
            Writers::of(registers)
        } else {
            Writers::among(registers, |step| matches!(step.reads, Source::Of(_)))
        };
        let nothing = vec![0; registers.sessions.len()];
        let mut holder = Holder { arrows: self, places, within, nothing };
        let budget = within.budget;
        if let Ok(order) = within.order {
            database::walk(registers, promises, order.iter().copied(), budget, &mut holder)
        } else {
            // If writes do not follow reads, any order of the steps is valid.
            let order = registers.sessions.iter().flatten().copied();
            database::walk(registers, promises, order, budget, &mut holder)
        }
    }

    /// Returns the node for everything that a session put into a database up to its step `held`.
    fn node_of(&self, held: u32) -> u32 {
        match self.registers.step(held).reads {
            _ if self.has(SessionGuarantee::MonotonicWrites) => held,
            // With monotonic reads, the last value read is the newest.
            Source::Of(source) if self.has(SessionGuarantee::MonotonicReads) => source,
            _ => self.seen(held),
        }
    }
}

/// Adds the constraints while walking over the databases.
struct Holder<'a, 'r, 'l> {
    arrows: &'a mut Arrows<'r, 'l>,
    /// The steps that databases consist of: writes if these are monotonic, otherwise reads.
    places: Writers,
    within: &'a Within<'a>,
    nothing: Vec<u32>,
}

impl Visitor for Holder<'_, '_, '_> {
    fn visit(&mut self, read: u32, held: &[u32], source: Option<&[u32]>) {
        let arrows = &mut *self.arrows;
        let step = arrows.registers.step(read);
        let (Source::Of(returned), Some(source)) = (step.reads, source) else {
            arrows.bare.extend(self.places.first(step.key, held).map(|_| read));
            return;
        };
        if !self.within.suspects.covers(returned) {
            return;
        }
        self.newest(returned, held, source, OrderReason::Held, read);
    }

    fn accept(&mut self, write: u32, held: &[u32]) {
        if self.within.suspects.covers(write) {
            let nothing = std::mem::take(&mut self.nothing);
            self.newest(write, held, &nothing, OrderReason::Accepted, write);
            self.nothing = nothing;
        }
    }

    fn bytes(&self) -> usize {
        self.arrows.drawn.len() * size_of::<Arrow>()
    }
}

impl Holder<'_, '_, '_> {
    /// Adds edges to `newest` from the writes of its key that are in `held`, except those in
    /// `known`, whose edges already exist. `by` is the step that proves them.
    fn newest(&mut self, newest: u32, held: &[u32], known: &[u32], ground: OrderReason, by: u32) {
        let arrows = &mut *self.arrows;
        let key = arrows.registers.step(newest).key;
        self.places.each_last(key, newest, held, known, |held| {
            let tail = arrows.node_of(held);
            if tail != newest {
                arrows.draw(tail, newest, ground, (by, by));
            }
        });
    }
}
