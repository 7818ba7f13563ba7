//! Decides which guarantees a contradiction breaks, and explains it.
//!
//! A contradiction is a cycle of constraints, a read of the initial state after a write of its key,
//! or writes that follow each other in a cycle. It breaks all the guarantees together that its
//! constraints come from. For each key, it is reported only if no smaller set of guarantees is
//! broken.

use hashbrown::{HashMap, HashSet};

use crate::AnomalyKind;
use crate::algorithms::orders::causality::EXPLAINED;
use crate::algorithms::orders::patterns::cyclic_co;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::arrows::{Arrow, Arrows, Fault, OrderReason};
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::algorithms::orders::sessions::way::{Link, way, way_to_write};
use crate::algorithms::orders::telling::{self, Telling};
use crate::finding::Anomaly;
use crate::histories::prose::enumerate;

/// The anomalies reported so far.
pub(crate) struct Blame<'r, 'l> {
    registers: &'r Registers<'l>,
    /// For each key, the sets of guarantees that were reported as broken.
    known: HashMap<u32, Vec<Vec<SessionGuarantee>>>,
    /// How often each set of guarantees was reported.
    counts: HashMap<Vec<SessionGuarantee>, usize>,
    anomalies: Vec<Anomaly>,
}

/// A constraint between two writes. If its reason is that a server held the first, `way` explains
/// why.
struct Edge {
    arrow: Arrow,
    way: Vec<Link>,
}

impl<'r, 'l> Blame<'r, 'l> {
    /// Starts without any anomaly.
    pub(crate) fn of(registers: &'r Registers<'l>) -> Blame<'r, 'l> {
        Blame { registers, known: HashMap::new(), counts: HashMap::new(), anomalies: Vec::new() }
    }

    /// Returns all anomalies.
    pub(crate) fn into_anomalies(self) -> Vec<Anomaly> {
        self.anomalies
    }

    /// Reports every contradiction in `arrows`, which have these `cycles`.
    pub(crate) fn tell(&mut self, arrows: &Arrows<'_, '_>, cycles: &[Vec<u32>]) {
        for fault in &arrows.faults {
            if self.is_new(fault.read, &[fault.promise]) {
                self.anomalies.push(before_initial(self.registers, *fault));
            }
        }
        for arrow in &arrows.self_edges {
            self.tell_cycle(&[Edge { arrow: *arrow, way: Vec::new() }]);
        }
        let nodes: HashSet<u32> = cycles.iter().flatten().copied().collect();
        let on_cycles = arrows.drawn.iter().rev().filter(|arrow| nodes.contains(&arrow.tail));
        let drawn = on_cycles.map(|arrow| ((arrow.tail, arrow.head), *arrow)).collect();
        for cycle in cycles {
            self.tell_cycle(&edges(arrows, cycle, &drawn));
        }
        for read in &arrows.bare {
            self.tell_bare(arrows.promises, *read);
        }
        let promises = [SessionGuarantee::WritesFollowReads];
        // The circle may pass through several keys, and a simpler violation of any of them comes first.
        if let Some(circle) = &arrows.circle
            && !circle.0.iter().any(|step| self.is_known(*step, &promises))
            && self.is_new(circle.0[0], &promises)
        {
            let kind = AnomalyKind::WritesFollowReads;
            let Anomaly { key, witness, because, .. } = cyclic_co(self.registers, circle);
            self.anomalies.push(Anomaly::new(kind, key, witness, because));
        }
    }

    /// Whether a subset of `promises` was already reported as broken for the key of `step`.
    fn is_known(&self, step: u32, promises: &[SessionGuarantee]) -> bool {
        let mut known = self.known.get(&self.registers.step(step).key).into_iter().flatten();
        known.any(|fewer| fewer.iter().all(|one| promises.contains(one)))
    }

    /// Whether no subset of `promises` was already reported as broken for the key of `step`.
    /// Records `promises` if so, and returns false if they were reported for enough keys.
    fn is_new(&mut self, step: u32, promises: &[SessionGuarantee]) -> bool {
        if self.is_known(step, promises) {
            return false;
        }
        self.known.entry(self.registers.step(step).key).or_default().push(promises.to_vec());
        let count = self.counts.entry(promises.to_vec()).or_default();
        *count += 1;
        *count <= EXPLAINED
    }

    fn tell_cycle(&mut self, edges: &[Edge]) {
        let promises = in_order(edges.iter().flat_map(|edge| {
            let own = match edge.arrow.ground {
                OrderReason::SessionGuarantee(promise) => Some(promise),
                OrderReason::Swap
                | OrderReason::RealTime
                | OrderReason::Held
                | OrderReason::Accepted => None,
            };
            own.into_iter().chain(edge.way.iter().map(|link| link.promise))
        }));
        if self.is_new(edges[0].arrow.tail, &promises) {
            self.anomalies.push(cyclic(self.registers, &promises, edges));
        }
    }

    /// Reports a read of the initial state by a server that held a write of the key.
    fn tell_bare(&mut self, promises: &[SessionGuarantee], read: u32) {
        let registers = self.registers;
        let key = registers.step(read).key;
        let is_goal = |write: u32| registers.step(write).key == key;
        let (write, links) =
            way(registers, promises, read, is_goal).expect("the server holds a write of the key");
        let broken = in_order(links.iter().map(|link| link.promise));
        if !self.is_new(read, &broken) {
            return;
        }
        let steps = [write, read].into_iter().chain(steps_of(registers, &links));
        self.anomalies.push(joint_anomaly(registers, &broken, steps, |telling| {
            format!(
                "Then {}. However {} returned {}, the key's initial value: a contradiction.",
                holds(telling, write, read, &links),
                telling.label(read),
                telling.value(read)
            )
        }));
    }
}

fn in_order(promises: impl Iterator<Item = SessionGuarantee>) -> Vec<SessionGuarantee> {
    let mut promises: Vec<SessionGuarantee> = promises.collect();
    promises.sort_unstable();
    promises.dedup();
    promises
}

/// Builds the anomaly of `steps`, named after the `promises` that are violated together.
fn joint_anomaly(
    registers: &Registers<'_>,
    promises: &[SessionGuarantee],
    steps: impl IntoIterator<Item = u32>,
    because: impl FnOnce(&Telling<'_, '_>) -> String,
) -> Anomaly {
    let kind = match promises {
        [only] => only.anomaly_kind(),
        _ => AnomalyKind::CyclicVersionOrder,
    };
    let mut anomaly = telling::anomaly(registers, kind, steps, because);
    if promises.len() > 1 {
        let names: Vec<&str> = promises.iter().map(|promise| promise.name()).collect();
        anomaly.name = names.join(" + ");
    }
    anomaly
}

/// Returns the steps in `links`, with the writes that their reads returned.
fn steps_of(registers: &Registers<'_>, links: &[Link]) -> Vec<u32> {
    let steps = links.iter().flat_map(|link| {
        let source = match (link.promise, registers.step(link.first).reads) {
            (
                SessionGuarantee::MonotonicReads | SessionGuarantee::WritesFollowReads,
                Source::Of(write),
            ) => Some(write),
            _ => None,
        };
        [link.first, link.second].into_iter().chain(source)
    });
    steps.collect()
}

/// Converts `cycle` to edges between writes, without auxiliary nodes.
fn edges(arrows: &Arrows<'_, '_>, cycle: &[u32], drawn: &HashMap<(u32, u32), Arrow>) -> Vec<Edge> {
    let start = cycle.iter().position(|node| arrows.is_write(*node));
    let start = start.expect("every cycle contains a write");
    let around: Vec<u32> = (0..=cycle.len()).map(|at| cycle[(start + at) % cycle.len()]).collect();
    let mut edges = Vec::new();
    let mut tail = 0;
    for head in 1..around.len() {
        if arrows.is_write(around[head]) {
            edges.push(edge(arrows, &around[tail..=head], drawn));
            tail = head;
        }
    }
    // An edge from a write to itself, through a read of its own value, says nothing.
    edges.retain(|edge| edge.arrow.tail != edge.arrow.head);
    edges.dedup_by(|next, edge| extend(arrows.registers, &mut edge.arrow, next.arrow));
    edges
}

/// Extends `arrow` by the `next` one if one pair of reads or of writes of a session proves both.
fn extend(registers: &Registers<'_>, arrow: &mut Arrow, next: Arrow) -> bool {
    use SessionGuarantee::{MonotonicReads, MonotonicWrites};
    let is_one =
        matches!(arrow.ground, OrderReason::SessionGuarantee(MonotonicReads | MonotonicWrites))
            && arrow.ground == next.ground
            && arrow.tail != next.head
            && registers.is_session_order(arrow.by.0, next.by.1);
    if is_one {
        (arrow.head, arrow.by.1) = (next.head, next.by.1);
    }
    is_one
}

/// Combines a path between two writes over auxiliary nodes into one edge.
fn edge(arrows: &Arrows<'_, '_>, nodes: &[u32], drawn: &HashMap<(u32, u32), Arrow>) -> Edge {
    let (tail, head) = (nodes[0], nodes[nodes.len() - 1]);
    let first = drawn[&(tail, nodes[1])];
    let last = drawn[&(nodes[nodes.len() - 2], head)];
    let by = match last.ground {
        // The first read that the auxiliary node stands for, and the write.
        OrderReason::SessionGuarantee(SessionGuarantee::WritesFollowReads) => {
            (first.by.0, last.by.1)
        }
        OrderReason::SessionGuarantee(SessionGuarantee::ReadYourWrites) => (tail, last.by.1),
        OrderReason::SessionGuarantee(SessionGuarantee::MonotonicReads)
        | OrderReason::Held
        | OrderReason::Accepted => last.by,
        _ => (tail, head),
    };
    let found = if matches!(last.ground, OrderReason::Held | OrderReason::Accepted) && tail != head
    {
        let (registers, promises) = (arrows.registers, arrows.promises);
        if last.ground == OrderReason::Held {
            way(registers, promises, by.1, |write| write == tail)
        } else {
            way_to_write(registers, promises, by.1, |write| write == tail)
        }
    } else {
        None
    };
    let way = found.map_or_default(|(_, links)| links);
    Edge { arrow: Arrow { tail, head, ground: last.ground, by }, way }
}

/// Explains a read of the initial state after a write or read of the same session.
fn before_initial(registers: &Registers<'_>, Fault { promise, first, read }: Fault) -> Anomaly {
    let source = match registers.step(first).reads {
        Source::Of(write) if promise == SessionGuarantee::MonotonicReads => Some(write),
        _ => None,
    };
    let steps = [first, read].into_iter().chain(source);
    telling::anomaly(registers, promise.anomaly_kind(), steps, |telling| {
        let (before, reader) = (telling.label(first), telling.label(read));
        format!(
            "Then {reader} must return what {before} {} or something newer, because {} did \
                 {before} first ({promise}). However {reader} returned {}, the key's initial \
                 value: a contradiction.",
            if source.is_some() { "returned," } else { "wrote," },
            telling.session(read),
            telling.value(read)
        )
    })
}

fn cyclic(registers: &Registers<'_>, promises: &[SessionGuarantee], edges: &[Edge]) -> Anomaly {
    let steps = edges.iter().flat_map(|Edge { arrow, way }| {
        [arrow.tail, arrow.by.0, arrow.by.1].into_iter().chain(steps_of(registers, way))
    });
    joint_anomaly(registers, promises, steps, |telling| {
        let mut told: Vec<String> = edges.iter().map(|edge| why(telling, edge)).collect();
        let last = told.pop().unwrap_or_default();
        let then =
            if told.is_empty() { String::new() } else { format!("Then {}. ", told.join("; ")) };
        format!("{then}However {last}: a contradiction.")
    })
}

/// Explains why a server held a write: `process 0 did W1 before W2 (monotonic writes), so that the
/// server of R1 must hold W1`.
fn holds(telling: &Telling<'_, '_>, write: u32, read: u32, links: &[Link]) -> String {
    let told: Vec<String> = links.iter().map(|link| linked(telling, link)).collect();
    let (write, reader) = (telling.label(write), telling.label(read));
    format!("{}, so that the server of {reader} must hold {write}", enumerate(&told))
}

fn linked(telling: &Telling<'_, '_>, Link { promise, first, second }: &Link) -> String {
    let (before, after) = (telling.label(*first), telling.label(*second));
    if first == second {
        return format!("{before} found {} ({promise})", telling.value(*first));
    }
    let session = telling.session(*second);
    match promise {
        SessionGuarantee::ReadYourWrites | SessionGuarantee::MonotonicWrites => {
            format!("{session} did {before} before {after} ({promise})")
        }
        SessionGuarantee::MonotonicReads | SessionGuarantee::WritesFollowReads => {
            let value = telling.value(*first);
            format!("{session} did {before}, which returned {value}, before {after} ({promise})")
        }
    }
}

/// Explains an edge: `W1 comes before W2, because process 3 read 1 before it read 2 (monotonic
/// reads)`.
fn why(telling: &Telling<'_, '_>, Edge { arrow: edge, way }: &Edge) -> String {
    let (tail, head) = (telling.label(edge.tail), telling.label(edge.head));
    let (first, second) = (telling.label(edge.by.0), telling.label(edge.by.1));
    let session = telling.session(edge.by.1);
    let because = match edge.ground {
        OrderReason::SessionGuarantee(promise @ SessionGuarantee::ReadYourWrites) => {
            let value = telling.value(edge.by.1);
            format!(
                "{session} did it before {second}, which returned {value}, the value of {head} ({promise})"
            )
        }
        OrderReason::SessionGuarantee(promise @ SessionGuarantee::MonotonicReads) => format!(
            "{session} did {first}, which returned {}, before {second}, which returned {} ({promise})",
            telling.value(edge.by.0),
            telling.value(edge.by.1)
        ),
        OrderReason::SessionGuarantee(promise @ SessionGuarantee::MonotonicWrites) => {
            format!("{session} did it first ({promise})")
        }
        OrderReason::SessionGuarantee(promise @ SessionGuarantee::WritesFollowReads) => {
            let value = telling.value(edge.by.0);
            format!("{session} did {first}, which returned {value}, before {head} ({promise})")
        }
        OrderReason::Swap => format!("{head} found {} and replaced it", telling.value(edge.head)),
        OrderReason::Held => {
            let value = telling.value(edge.by.1);
            let because = holds(telling, edge.tail, edge.by.1, way);
            format!("{because}, and {second} returned {value}, the value of {head}")
        }
        OrderReason::Accepted => {
            let because = holds(telling, edge.tail, edge.by.1, way);
            format!("{because} when {head} was accepted")
        }
        OrderReason::RealTime => format!("{tail} was acknowledged before {head} began"),
    };
    format!("{tail} comes before {head}, because {because}")
}
