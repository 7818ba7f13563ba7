//! Computes which writes the server of a read must hold, according to the session guarantees.
//!
//! A server answers from its *database*, a set of writes, and returns the newest write of the key
//! that it holds. The guarantees determine what the database of a read holds besides the write that
//! was returned:
//!
//! ```text
//! read your writes      all that the session had written
//! monotonic reads       all that the session had read
//! monotonic writes      with each write, all that its session had written before
//! writes follow reads   with each write, all that its session had read before
//! ```
//!
//! This applies to all keys: the last two guarantees make the set transitive, and so carry it from
//! key to key. A database holds a prefix of each session: its writes if writes are monotonic,
//! otherwise what its reads returned. So a vector clock describes it, and one walk computes the
//! clock for every read. Each session needs two clocks: the *floor*, which the database of its next
//! read must cover, and the *wake*, which any server that holds its next write must cover.
//!
//! A compare-and-set reads before it writes, so its write follows its own read.
//!
//! Source: Terry et al., 1994, §3 (the database of a server, and what it must contain).

use crate::algorithms::orders::clocks::{Halted, NOWHERE, Pool, Visitor, readers};
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::search::Budget;

/// Visits each read whose source is known, with the clocks of its database and of its source, and
/// each write, with the clock of what its server held before. *Requires*, if writes follow reads,
/// that `order` has sources before their reads.
pub(crate) fn walk(
    registers: &Registers<'_>,
    promises: &[SessionGuarantee],
    order: impl IntoIterator<Item = u32>,
    budget: &Budget,
    visitor: &mut impl Visitor,
) -> Result<(), Halted> {
    let mut databases = Databases::of(registers, promises);
    for step in order {
        if databases.pool.bytes() + visitor.bytes() > budget.bytes {
            return Err(Halted::Bytes(budget.bytes));
        }
        if budget.is_stopped() {
            return Err(Halted::Stopped);
        }
        databases.read(step, visitor);
        databases.write(step, visitor);
    }
    Ok(())
}

struct Databases<'r, 'l> {
    registers: &'r Registers<'l>,
    own: bool,
    reads: bool,
    follow: bool,
    pool: Pool,
    /// The clocks of each session. Both are the same clock if the guarantees make them equal.
    floors: Vec<u32>,
    wakes: Vec<u32>,
    /// For each write, the clock that its readers must cover, until the last reader has been
    /// visited.
    of_write: Vec<u32>,
    readers: Vec<u32>,
    /// Temporary clocks for the current step: its database and its source.
    database: u32,
    source: u32,
}

impl<'r, 'l> Databases<'r, 'l> {
    fn of(registers: &'r Registers<'l>, promises: &[SessionGuarantee]) -> Databases<'r, 'l> {
        let has = |promise| promises.contains(&promise);
        let own = has(SessionGuarantee::ReadYourWrites);
        let reads = has(SessionGuarantee::MonotonicReads);
        let follow = has(SessionGuarantee::WritesFollowReads);
        let (steps, width) = (registers.steps.len(), registers.sessions.len());
        let mut pool = Pool::of(width);
        let wakes: Vec<u32> = (0..width).map(|_| pool.empty()).collect();
        let is_one = own && reads && follow;
        let floors =
            if is_one { wakes.clone() } else { (0..width).map(|_| pool.empty()).collect() };
        let (database, source) =
            if width == 0 { (NOWHERE, NOWHERE) } else { (pool.empty(), pool.empty()) };
        Databases {
            registers,
            own,
            reads,
            follow,
            pool,
            floors,
            wakes,
            of_write: if follow { vec![NOWHERE; steps] } else { Vec::new() },
            readers: if follow { readers(registers) } else { Vec::new() },
            database,
            source,
        }
    }

    fn read(&mut self, read: u32, visitor: &mut impl Visitor) {
        let step = self.registers.step(read);
        let session = step.session as usize;
        let floor = self.floors[session];
        let Source::Of(write) = step.reads else {
            if step.reads == Source::Initial {
                visitor.visit(read, self.pool.clock(floor), None);
            }
            return;
        };
        let source = self.drawn_by(write);
        let database = if self.reads { floor } else { self.database };
        if database != floor {
            self.pool.assign(database, floor);
        }
        self.pool.join(database, source);
        visitor.visit(read, self.pool.clock(database), Some(self.pool.clock(source)));
        if self.follow {
            if self.wakes[session] != floor {
                self.pool.join(self.wakes[session], source);
            }
            self.readers[write as usize] -= 1;
            if self.readers[write as usize] == 0 {
                self.pool.release(source);
            }
        }
    }

    /// Returns the clock that a database with `write` must cover. If writes do not follow reads,
    /// this is the prefix of its own session.
    fn drawn_by(&mut self, write: u32) -> u32 {
        if self.follow {
            return self.of_write[write as usize];
        }
        let step = self.registers.step(write);
        self.pool.clear(self.source);
        self.pool.set(self.source, step.session as usize, step.rank);
        self.source
    }

    fn write(&mut self, write: u32, visitor: &mut impl Visitor) {
        let step = self.registers.step(write);
        if !step.writes {
            return;
        }
        let session = step.session as usize;
        let wake = self.wakes[session];
        if self.follow {
            visitor.accept(write, self.pool.clock(wake));
        }
        self.pool.set(wake, session, step.rank);
        if self.own {
            self.pool.join(self.floors[session], wake);
        }
        if self.follow && self.readers[write as usize] > 0 {
            self.of_write[write as usize] = self.pool.copy(wake);
        }
    }
}
