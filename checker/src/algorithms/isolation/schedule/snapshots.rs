//! Repairs the order for the levels whose reads return the latest write at one moment.
//!
//! If a read `r` saw the write `s`, every other write of the key comes before `s` or after `r`. If several
//! writes have the value of `r`, one of them is `s`; it is chosen only when the order gives `r` a wrong
//! value. Under snapshot isolation, one of two writers of a key commits before the other starts.
//!
//! Costs and times only select among the literals of a clause, so they cannot change a verdict.
//!
//! Source: Papadimitriou, "The Serializability of Concurrent Database Updates", 1979 (polygraphs).

use smallvec::SmallVec;

use super::Search;
use super::clause::{Literal, Literals, Origin};
use super::clock::Times;
use super::solver::Interrupt;
use super::sweep::Sweep;
use super::timelines::{Entry, Event, EventId, Kind, Timelines};
use crate::algorithms::isolation::graph::Vertex;
use crate::algorithms::isolation::table::Txn;
use crate::algorithms::isolation::versions::INITIAL;

/// The cost of a move that makes one more read wrong. The other costs are relative to it.
const WRONG_READ: u64 = 4;
const UNANSWERED_WRITER: u64 = 8;
const AGAINST_TIME: u64 = 12;

/// How many readers of a write are considered for an estimate.
const READERS_CONSIDERED: usize = 8;

/// How many candidates of each kind are compared for a read.
const CANDIDATES_COMPARED: usize = 16;

impl Search<'_> {
    /// Assigns a literal that repairs the event `wrong`, or that leads there.
    pub(super) fn repair_event(
        &mut self,
        sweep: &Sweep<'_>,
        wrong: EventId,
    ) -> Result<(), Interrupt> {
        let Event { vertex, timeline, kind } = sweep.timelines.events[wrong as usize];
        match kind {
            Kind::Read(source) => self.separate(sweep, wrong, source, None),
            Kind::AmbiguousRead(_, slot) => {
                let cost = |search: &Search<'_>, source| search.cost(sweep, wrong, source);
                let (source, literal) = self.choose_source(slot, CANDIDATES_COMPARED, cost)?;
                // A move leaves the timelines behind. They find the read again if it is still wrong.
                if !self.solver.order.moved.is_empty() {
                    return Ok(());
                }
                self.separate(sweep, wrong, source, Some(literal))
            }
            Kind::Start | Kind::Write(..) => {
                let timeline = &sweep.timelines.all[timeline as usize];
                let earlier = timeline.state(timeline.checked).expect("two writes overlap");
                self.serialize(
                    &sweep.times,
                    [sweep.timelines.events[earlier as usize].vertex, vertex],
                )
            }
        }
    }

    /// Makes one of two writers, which are given by their commits, commit before the other starts.
    fn serialize(&mut self, times: &Times, mut commits: [Vertex; 2]) -> Result<(), Interrupt> {
        let view = self.view;
        let slack = |first, second| times.latest(view.node(second)) - times.earliest(first);
        if slack(commits[0], commits[1]) < slack(commits[1], commits[0]).min(0) {
            commits.reverse();
        }
        let [first, second] = commits;
        let literals =
            self.order_literals([(first, view.node(second)), (second, view.node(first))]);
        self.solver
            .satisfy(literals, Origin::Rule(commits.iter().map(|it| view.node(*it)).collect()))
    }

    /// Returns the literals that the first vertex of a pair comes before the second, unless real time
    /// rules that out.
    fn order_literals(&mut self, pairs: impl IntoIterator<Item = (Vertex, Vertex)>) -> Literals {
        let mut literals = Literals::new();
        for (first, second) in pairs {
            let [one, other] = [first, second].map(|vertex| self.view.node(vertex));
            if self.table.client_order(other, one).is_none_or(|it| it > self.view.level.order) {
                literals.push(self.solver.before(first, second));
            }
        }
        literals
    }

    /// Returns the first write after that of `source` which does not explain the event `read`.
    fn overwrite(&self, timelines: &Timelines<'_>, read: EventId, source: Txn) -> Entry {
        let order = &self.solver.order;
        let timeline = &timelines.all[timelines.events[read as usize].timeline as usize];
        let label = if source == INITIAL { 0 } else { order.label(self.view.commit(source)) };
        let later = &timeline.entries[timeline.count_before(order, label + 1)..timeline.checked];
        let wrong = later.iter().find(|entry| !timelines.accepts(read, entry.state));
        *wrong.expect("the read is wrong")
    }

    /// Moves a write that stands between `source` and the event `read`, which saw it if `condition` holds.
    fn separate(
        &mut self,
        sweep: &Sweep<'_>,
        read: EventId,
        source: Txn,
        condition: Option<Literal>,
    ) -> Result<(), Interrupt> {
        let (view, reader) = (self.view, sweep.timelines.events[read as usize].vertex);
        let overwrite = self.overwrite(&sweep.timelines, read, source);
        let mut txns = SmallVec::from([reader, view.node(overwrite.vertex)]);
        let mut pairs = vec![(reader, overwrite.vertex)];
        if source != INITIAL {
            txns.push(source);
            pairs.push((overwrite.vertex, view.commit(source)));
            if self.is_likely_earlier(sweep, overwrite.event, source, reader) {
                pairs.reverse();
            }
        }
        let mut literals = self.order_literals(pairs);
        literals.extend(condition.map(|it| !it));
        self.solver.satisfy(literals, Origin::Rule(txns))
    }

    /// Whether the event `write` more likely came before `source` than after it and `reader`.
    fn is_likely_earlier(
        &self,
        sweep: &Sweep<'_>,
        write: EventId,
        source: Txn,
        reader: Txn,
    ) -> bool {
        let (Sweep { timelines, times, .. }, view) = (sweep, self.view);
        let Event { vertex, timeline, .. } = timelines.events[write as usize];
        if self.table.has_real_time()
            && self.table.entry(source).precedes(self.table.entry(view.node(vertex)))
        {
            return false;
        }
        let last_use = |commit: Vertex| {
            let events = timelines.events_of(commit).map(|it| timelines.events[it as usize]);
            let index = events.filter(|it| it.timeline == timeline).find_map(|it| match it.kind {
                Kind::Write(_, index) => Some(index as usize),
                _ => None,
            });
            let write = &timelines.all[timeline as usize].writes[index.expect("it writes the key")];
            let readers =
                write.readers_under(view.level.isolation).iter().rev().take(READERS_CONSIDERED);
            readers.map(|it| times.earliest(*it)).fold(times.earliest(commit), i64::max)
        };
        let source = view.commit(source);
        let slack_after = times.latest(vertex) - last_use(source).max(times.earliest(reader));
        let slack_before = times.latest(source) - last_use(vertex);
        slack_after < slack_before.min(0)
    }

    /// Estimates the harm of letting the event `read` see `source`. Ties go to the nearest in the order.
    fn cost(&self, sweep: &Sweep<'_>, read: EventId, source: Txn) -> (u64, u64) {
        let (order, times) = (&self.solver.order, &sweep.times);
        let reader = sweep.timelines.events[read as usize].vertex;
        let against_time = |first, second| {
            if times.earliest(first) > times.latest(second) { AGAINST_TIME } else { 0 }
        };
        if source != INITIAL && order.is_before(reader, self.view.commit(source)) {
            let (commit, is_ok) = (self.view.commit(source), self.table.entry(source).is_ok());
            let mut wrong = self.wrong_reads(&sweep.timelines, commit, reader);
            if commit != source && order.is_before(reader, source) {
                wrong += self.wrong_reads(&sweep.timelines, source, reader);
            }
            let cost = 1 + against_time(commit, reader) + if is_ok { 0 } else { UNANSWERED_WRITER };
            return (WRONG_READ * wrong + cost, if is_ok { order.label(commit) } else { 0 });
        }
        let overwrite = self.overwrite(&sweep.timelines, read, source).vertex;
        let wrong = self.wrong_reads(&sweep.timelines, reader, overwrite);
        (WRONG_READ * wrong + against_time(reader, overwrite), !order.label(overwrite))
    }

    /// Estimates how many reads are wrong after `vertex` has moved in front of `target`, which must not
    /// stand behind the first wrong event.
    fn wrong_reads(&self, timelines: &Timelines<'_>, vertex: Vertex, target: Vertex) -> u64 {
        let order = &self.solver.order;
        let mut wrong = 0;
        for event in timelines.events_of(vertex) {
            let Event { timeline, kind, .. } = timelines.events[event as usize];
            let timeline = &timelines.all[timeline as usize];
            let at = timeline.count_before(order, order.label(target));
            let later = timeline.entries[at..].iter().filter(|entry| entry.vertex != vertex);
            let is_write =
                |it: &&Entry| matches!(timelines.events[it.event as usize].kind, Kind::Write(..));
            wrong += match kind {
                Kind::Read(_) | Kind::AmbiguousRead(..) => {
                    usize::from(!timelines.accepts(event, timeline.state(at)))
                }
                Kind::Start => {
                    let passed = later.take_while(|it| order.is_before(it.vertex, vertex));
                    passed.take(READERS_CONSIDERED).filter(is_write).count()
                }
                Kind::Write(..) => {
                    let reads = later.take_while(|it| !is_write(it)).take(READERS_CONSIDERED);
                    reads.filter(|it| !timelines.accepts(it.event, Some(event))).count()
                }
            };
        }
        wrong as u64
    }
}
