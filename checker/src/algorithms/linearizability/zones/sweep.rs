//! Processes the operations by their ends, up to the first one that contradicts the others.
//!
//! Every operation that ends makes its value *known*: the value was written, and so were the values
//! that the compare-and-sets before it had found. Known values form chains. The sweep stores the
//! zone of each chain, and for each forward zone the chains that settled within it. Chains are
//! created as they settle, so they are sorted by the left end of what may become a forward zone. To
//! find the chains that settled within a zone, the sweep continues from where it last stopped:
//!
//! ```text
//! chain          0     1    2      3   4        5        numbered as they settle
//! settled        |     |    |      |   |        |
//! forward zone 1       +------------------>              reach: 4, cover of 2, 3 and 4
//! ```
//!
//! Before the first violation no two forward zones overlap. So no chain is visited twice, and the
//! pass is linear. It stops at the earliest prefix of the history that is not linearizable.

use super::acts::{Act, Acts, Moment, NONE};
use super::numbering::NIL;

/// State of a value during the sweep.
#[derive(Clone, Copy, Debug)]
pub(super) struct Value {
    /// The value's chain; [`NONE`] if no operation has shown the value yet.
    pub(super) chain: u32,
    /// When the value was first shown, by an operation on it or on a later value of its chain.
    pub(super) known: Moment,
    /// The value that a compare-and-set replaced this one with.
    pub(super) next: u32,
}

/// Marks a value whose predecessors are being traced to the head of their chain.
const CLIMBING: u32 = u32::MAX - 1;

/// State of a chain of values during the sweep.
#[derive(Clone, Copy, Debug)]
pub(super) struct Chain {
    /// The earliest end of any of its operations: the chain had begun by then.
    pub(super) settled: Moment,
    /// The latest start of any of its operations: the chain was not over yet.
    pub(super) wanted: Moment,
    /// The first chain that is not known to have settled before `wanted`.
    reach: u32,
    /// The chain within whose forward zone this chain settled.
    cover: u32,
}

/// Why the operation that ends here contradicts the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// The value that this act found, or one that it depends on, has no writer.
    Unwritten(u32),
    /// This act writes the value, or one that it depends on, but began only later.
    Future(u32),
    /// The compare-and-sets before the operation form a cycle; this is one of them.
    Cycle(u32),
    /// This compare-and-set found a value that another one had already replaced.
    Swapped(u32),
    /// This value had already replaced the operation's value.
    Replaced(u32),
    /// This chain must come both before and after the operation's chain.
    Torn(u32),
}

/// Where and why the sweep stopped.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stop {
    pub(super) fault: Fault,
    /// The act that ended there.
    pub(super) act: u32,
    /// The moment of that end.
    pub(super) at: Moment,
}

/// What is known so far.
pub(super) struct Sweep {
    pub(super) acts: Acts,
    pub(super) values: Vec<Value>,
    pub(super) chains: Vec<Chain>,
    /// The first end of any operation other than a read of nil. Operations that began later come
    /// after some update.
    moved: Option<Moment>,
    climb: Vec<u32>,
}

impl Sweep {
    /// Starts before any operation, when only nil is known.
    pub(super) fn new(acts: Acts) -> Sweep {
        let unknown = Value { chain: NONE, known: 0, next: NONE };
        let mut values = vec![unknown; acts.writers.len()];
        values[NIL as usize].chain = 0;
        let chains = vec![Chain { settled: 0, wanted: 0, reach: 1, cover: NONE }];
        Sweep { acts, values, chains, moved: None, climb: Vec::new() }
    }

    /// Processes every operation by its end, up to the first that contradicts the others.
    pub(super) fn run(&mut self) -> Option<Stop> {
        for at in 0..self.acts.ends.len() {
            let end = self.acts.ends[at];
            let (at, act) = ((end >> 32) as Moment, end as u32);
            if let Err(fault) = self.end(act, at) {
                return Some(Stop { fault, act, at });
            }
        }
        None
    }

    fn end(&mut self, act: u32, at: Moment) -> Result<(), Fault> {
        self.tell_nil(act, at);
        let Act { start, value, .. } = self.acts.all[act as usize];
        self.learn(act, value, at)?;
        let Value { chain, next, .. } = self.values[value as usize];
        if next != NONE && self.values[next as usize].known < start {
            return Err(Fault::Replaced(next));
        }
        self.want(chain, start)
    }

    /// Decides whether a read of nil found the initial state or the nil of a delete. A read that
    /// began before any other operation had ended is assigned to the initial state, which takes
    /// nothing from the delete. A later one cannot be, so it is assigned to the delete, if there is
    /// one.
    fn tell_nil(&mut self, act: u32, at: Moment) {
        let Act { start, value, .. } = self.acts.all[act as usize];
        if value != NIL {
            self.moved.get_or_insert(at);
            return;
        }
        let erased = self.acts.erased.filter(|_| self.moved.is_some_and(|moved| moved < start));
        let writer = erased.and_then(|value| self.acts.writer(value));
        if writer.is_some_and(|writer| self.acts.all[writer as usize].start < at) {
            self.acts.all[act as usize].value = erased.unwrap_or(NIL);
        }
    }

    /// Records that `value`, which `act` found or left, had been written by `at`.
    fn learn(&mut self, act: u32, value: u32, at: Moment) -> Result<(), Fault> {
        if value != NONE && self.values[value as usize].chain < CLIMBING {
            return Ok(());
        }
        let mut chain = self.climb(act, value, at)?;
        while let Some(value) = self.climb.pop() {
            let writer = self.acts.writers[value as usize];
            let Act { start, .. } = self.acts.all[writer as usize];
            match self.acts.all[writer as usize].from() {
                Some(from) => self.values[from as usize].next = value,
                None => chain = self.head(at, start),
            }
            self.values[value as usize] = Value { chain, known: at, next: NONE };
            self.want(chain, start)?;
        }
        Ok(())
    }

    /// Pushes `value`, and every unknown value that it depends on, to `self.climb`. Returns the
    /// known chain that they all continue, or [`NONE`].
    fn climb(&mut self, act: u32, value: u32, at: Moment) -> Result<u32, Fault> {
        let (mut finder, mut value) = (act, value);
        loop {
            let writer = self.acts.writer(value).ok_or(Fault::Unwritten(finder))?;
            let Act { start, .. } = self.acts.all[writer as usize];
            if start > at {
                return Err(Fault::Future(writer));
            }
            self.values[value as usize].chain = CLIMBING;
            self.climb.push(value);
            let Some(from) = self.acts.all[writer as usize].from() else { return Ok(NONE) };
            match self.values.get(from as usize).map(|value| (value.chain, value.next)) {
                Some((CLIMBING, _)) => return Err(Fault::Cycle(writer)),
                Some((NONE, _)) | None => (finder, value) = (writer, from),
                Some((chain, NONE)) => return Ok(chain),
                Some(_) => return Err(Fault::Swapped(writer)),
            }
        }
    }

    /// Creates a chain that settled at `settled` and whose first write began at `wanted`.
    fn head(&mut self, settled: Moment, wanted: Moment) -> u32 {
        let number = self.chains.len() as u32;
        self.chains.push(Chain { settled, wanted, reach: number + 1, cover: NONE });
        number
    }

    /// Records that `chain` was not over at `start`.
    fn want(&mut self, chain: u32, start: Moment) -> Result<(), Fault> {
        let zone = &mut self.chains[chain as usize];
        zone.wanted = zone.wanted.max(start);
        let Chain { settled, wanted, mut reach, cover } = *zone;
        if cover != NONE && self.chains[cover as usize].settled < wanted {
            return Err(Fault::Torn(cover));
        }
        while let Some(inner) = self.chains.get_mut(reach as usize)
            && inner.settled < wanted
        {
            inner.cover = chain;
            if settled < inner.wanted {
                return Err(Fault::Torn(reach));
            }
            reach += 1;
        }
        self.chains[chain as usize].reach = reach;
        Ok(())
    }

    /// Returns for each value how many values precede it in its chain.
    pub(super) fn places(&self) -> Vec<u32> {
        let mut places = vec![0; self.values.len()];
        let is_head = |value: u32| {
            let writer = self.acts.writer(value);
            writer.is_none_or(|writer| self.acts.all[writer as usize].from().is_none())
        };
        for head in (0..places.len() as u32).filter(|value| is_head(*value)) {
            let (mut value, mut place) = (head, 0);
            while value != NONE {
                places[value as usize] = place;
                (value, place) = (self.values[value as usize].next, place + 1);
            }
        }
        places
    }
}
