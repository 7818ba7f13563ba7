//! Tests the checkers of siblings on a simulated store that knows what it did.
//!
//! There are three replicas, with R = W = 2. Each replica knows dots, and keeps the values of those
//! that were not replaced. An update reads two replicas, is applied at one, and is sent to the
//! others, with a delay or never. A client may time out at any moment. At the end all replicas are
//! synchronised. The checkers must find no violation in a correct store. A faulty store reaps
//! tombstones that other replicas may have missed, or loses a value. Then every violation found
//! must match what the store recorded.

use std::collections::{BTreeMap, BTreeSet};

use checker::{
    Anomaly, Checker, Convergence, Event, FalseSiblings, Finding, Function, History, Kind,
    LostWrites, Operation, Process, Resurrection, StaleReads, Value, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use test_size::{sample, scaled};

use crate::stores::seeds;
use crate::support::rng;

const NODES: usize = 3;
const QUORUM: usize = 2;

type Dots = BTreeSet<usize>;

/// The content of a replica: the dots that it knows, and the values that were not replaced.
#[derive(Clone, Debug, Default)]
struct Copy {
    known: Dots,
    live: BTreeMap<usize, Option<i64>>,
}

impl Copy {
    fn join(&mut self, other: &Copy) {
        let stays = |dot: &usize, mine: &Copy, theirs: &Copy| {
            theirs.live.contains_key(dot)
                || !theirs.known.contains(dot) && mine.live.contains_key(dot)
        };
        let mut live = self.live.clone();
        live.retain(|dot, _| stays(dot, self, other));
        live.extend(other.live.iter().filter(|(dot, _)| stays(dot, other, self)));
        self.live = live;
        self.known.extend(&other.known);
    }

    fn values(&self) -> Value {
        let values: BTreeSet<i64> = self.live.values().flatten().copied().collect();
        Value::Set(values.into_iter().collect())
    }
}

/// How the store breaks its promise.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Honesty {
    Honest,
    /// Sometimes a replica forgets everything about a deleted key.
    Forgets,
    /// Sometimes a replica loses a value, and treats it as replaced.
    Loses,
    /// Sometimes an update arrives without its context, as with server-side version vectors.
    Forks,
}

struct Open {
    process: u32,
    f: Function,
    argument: Value,
    dot: usize,
    asked: Vec<usize>,
    read: Copy,
    /// The replicas that have the update; empty until it is applied.
    stored: Dots,
}

struct World<'r> {
    rng: &'r mut ChaCha8Rng,
    honesty: Honesty,
    replicas: [Copy; NODES],
    open: Vec<Open>,
    /// Messages in flight: the dot of the update, the receiver, the content.
    mail: Vec<(usize, usize, Copy)>,
    events: Vec<Event>,
    /// For each update, by dot, the dots that its context covered.
    contexts: BTreeMap<usize, Dots>,
    /// The dot of each value.
    dots: BTreeMap<i64, usize>,
    next: u32,
}

impl World<'_> {
    fn push(&mut self, process: u32, kind: Kind, f: Function, value: Value, node: usize) {
        self.events.push(Event {
            time: self.events.len() as u64 * 1_000,
            process: Process::Client(process),
            kind,
            f,
            key: Some("k:1".to_owned()),
            value,
            node: Some(format!("n{}", node + 1)),
            version: None,
            error: None,
            waited: 0,
        });
    }

    fn invoke(&mut self) {
        self.next += 1;
        let dot = self.next as usize;
        let (f, argument) = match self.rng.random_range(0..4) {
            0 => (Function::Read, Value::Nil),
            1 => (Function::Delete, Value::Nil),
            _ => (Function::Write, Value::Int(i64::from(self.next))),
        };
        self.dots.extend(argument.number().map(|value| (value, dot)));
        self.push(self.next, Kind::Invoke, f.clone(), argument.clone(), 0);
        let (asked, read, stored) = (Vec::new(), Copy::default(), Dots::new());
        self.open.push(Open { process: self.next, f, argument, dot, asked, read, stored });
    }

    /// Advances one operation by a step: it reads another replica, is applied, or ends.
    fn advance(&mut self, at: usize) {
        let node = self.rng.random_range(0..NODES);
        let open = &mut self.open[at];
        if open.asked.len() < QUORUM {
            if !open.asked.contains(&node) {
                open.asked.push(node);
                open.read.join(&self.replicas[node]);
            }
        } else if open.f == Function::Read {
            let open = self.open.swap_remove(at);
            self.push(open.process, Kind::Ok, open.f, open.read.values(), 0);
        } else if open.stored.is_empty() {
            self.apply(at, node);
        } else if open.stored.len() >= QUORUM {
            let open = self.open.swap_remove(at);
            self.push(open.process, Kind::Ok, open.f, open.read.values(), 0);
        }
    }

    fn apply(&mut self, at: usize, node: usize) {
        let open = &mut self.open[at];
        let copy = &mut self.replicas[node];
        let forks = self.honesty == Honesty::Forks && self.rng.random_ratio(1, 4);
        if !forks {
            copy.live.retain(|dot, _| !open.read.known.contains(dot));
            copy.known.extend(&open.read.known);
        }
        copy.known.insert(open.dot);
        copy.live.insert(open.dot, open.argument.number());
        open.stored.insert(node);
        self.contexts.insert(open.dot, open.read.known.clone());
        let (dot, copy) = (open.dot, copy.clone());
        let others = (0..NODES).filter(|other| *other != node);
        self.mail.extend(others.map(|other| (dot, other, copy.clone())));
    }

    fn deliver(&mut self) {
        let at = self.rng.random_range(0..self.mail.len());
        let (dot, to, copy) = self.mail.swap_remove(at);
        if self.rng.random_ratio(1, 4) {
            return;
        }
        self.replicas[to].join(&copy);
        if let Some(open) = self.open.iter_mut().find(|open| open.dot == dot) {
            open.stored.insert(to);
        }
    }

    fn give_up(&mut self, at: usize) {
        let open = self.open.swap_remove(at);
        let is_certain = open.f == Function::Read || open.stored.is_empty();
        let kind = if is_certain { Kind::Fail } else { Kind::Info };
        self.push(open.process, kind, open.f, open.argument, 0);
    }

    fn cheat(&mut self) {
        let node = self.rng.random_range(0..NODES);
        let copy = &mut self.replicas[node];
        let is_deleted = copy.live.values().all(Option::is_none);
        match self.honesty {
            Honesty::Forgets if is_deleted => *copy = Copy::default(),
            Honesty::Honest | Honesty::Forgets | Honesty::Forks => {}
            Honesty::Loses => drop(copy.live.pop_last()),
        }
    }

    fn step(&mut self, invoke: bool) {
        let at = (!self.open.is_empty()).then(|| self.rng.random_range(0..self.open.len()));
        match (self.rng.random_range(0..40), at) {
            (0..8, _) if invoke && self.open.len() < 3 => self.invoke(),
            (8..30, Some(at)) => self.advance(at),
            (30..38, _) if !self.mail.is_empty() => self.deliver(),
            (38, Some(at)) if self.rng.random_ratio(1, 2) => self.give_up(at),
            (39, _) => self.cheat(),
            _ => {}
        }
    }

    /// Synchronises all replicas and reads each of them.
    fn end(mut self) -> (History, BTreeMap<usize, Dots>, BTreeMap<i64, usize>) {
        while !self.open.is_empty() {
            self.give_up(0);
        }
        let mut all = Copy::default();
        self.replicas.iter().for_each(|copy| all.join(copy));
        for node in 0..NODES {
            let process = 1_000_000 + node as u32;
            self.push(process, Kind::Invoke, Function::ReadReplica, Value::Nil, node);
            self.push(process, Kind::Ok, Function::ReadReplica, all.values(), node);
        }
        let history = History::from_events(self.events).expect("a miniature keeps the rules");
        (history, self.contexts, self.dots)
    }
}

fn live(honesty: Honesty, seed: u64) -> (History, BTreeMap<usize, Dots>, BTreeMap<i64, usize>) {
    let rng = &mut rng(seed);
    let steps = rng.random_range(50..600);
    let (replicas, open, mail, events) = Default::default();
    let (contexts, dots) = Default::default();
    let mut world = World { rng, honesty, replicas, open, mail, events, contexts, dots, next: 0 };
    for step in 0..steps {
        world.step(step + 50 < steps);
    }
    world.end()
}

fn judges() -> [Box<dyn Checker>; 5] {
    [
        Box::new(LostWrites::new("k").with_replicas(NODES)),
        Box::new(StaleReads::new("k")),
        Box::new(Resurrection::new("k").with_replicas(NODES)),
        Box::new(Convergence::new("k").with_replicas(NODES)),
        Box::new(FalseSiblings::new("k")),
    ]
}

#[test]
fn no_honest_history_is_found_broken() {
    let mut removals = 0;
    for seed in sample(0..6_000) {
        let (history, ..) = live(Honesty::Honest, seed);
        for judge in judges() {
            let finding = judge.check(&history);
            assert_ne!(finding.verdict(), Verdict::Invalid, "seed {seed}: {finding:#?}");
            removals +=
                usize::from(judge.name() == "resurrection" && finding.verdict() == Verdict::Valid);
        }
    }
    assert!(removals > scaled(4_000), "only {removals} histories with a removal prove little");
}

/// Returns every assignment of three operations to three roles.
fn roles(witness: &[Operation]) -> impl Iterator<Item = [&Operation; 3]> {
    let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    orders.into_iter().map(|order| order.map(|at| &witness[at]))
}

/// Returns how many histories each checker finds invalid; calls `check` with every finding.
fn found(honesty: Honesty, check: impl Fn(u64, &Finding)) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for seed in sample(0..3_000) {
        let (history, ..) = live(honesty, seed);
        for finding in judges().iter().map(|judge| judge.check(&history)) {
            if finding.verdict() == Verdict::Invalid {
                check(seed, &finding);
                *counts.entry(finding.checker).or_default() += 1;
            }
        }
    }
    counts
}

#[test]
fn forgotten_tombstones_bring_back_what_was_truly_deleted() {
    let counts = found(Honesty::Forgets, |seed, finding| {
        if finding.checker != "resurrection" {
            return;
        }
        let (_, contexts, dots) = live(Honesty::Forgets, seed);
        for Anomaly { witness, .. } in &finding.anomalies {
            assert_eq!(witness.len(), 3, "seed {seed}: {finding:#?}");
            let is_true = roles(witness).any(|[write, removal, read]| {
                let Some(dot) = write.argument.number().map(|value| dots[&value]) else {
                    return false;
                };
                let shown = read.reply().and_then(Value::elements).unwrap_or_default();
                let is_back =
                    shown.iter().any(|value| dots[value] == dot) && removal.precedes(read);
                // A delete that read after the store forgot the value does not know its dot.
                let known = contexts.get(&(removal.process as usize));
                let knew = known.is_some_and(|known| known.contains(&dot));
                is_back && (knew || write.precedes(removal))
            });
            assert!(is_true, "seed {seed}: {finding:#?}");
        }
    });
    assert!(counts.get("resurrection").is_some_and(|count| *count > scaled(100)), "{counts:?}");
}

#[test]
fn a_value_lost_is_found_lost() {
    let counts = found(Honesty::Loses, |_, _| {});
    assert!(counts.get("lost-writes").is_some_and(|count| *count > scaled(100)), "{counts:?}");
    assert!(counts.get("stale-reads").is_some_and(|count| *count > scaled(100)), "{counts:?}");
}

#[test]
fn a_context_lost_leaves_false_siblings() {
    let counts = found(Honesty::Forks, |seed, finding| {
        if finding.checker != "false-siblings" {
            return;
        }
        for Anomaly { witness, because, .. } in &finding.anomalies {
            let is_true = roles(witness).any(|[write, by, read]| {
                let shown = read.reply().and_then(Value::elements).unwrap_or_default();
                let both = [write, by].map(|o| o.argument.number());
                let together = both.iter().all(|v| v.is_some_and(|v| shown.contains(&v)));
                let read_first = by.replaced().unwrap_or_default();
                together && both[0].is_some_and(|value| read_first.contains(&value))
            });
            assert!(is_true, "seed {seed}: {because}");
        }
    });
    assert!(counts.get("false-siblings").is_some_and(|count| *count > scaled(100)), "{counts:?}");
}

/// Builds a history of sequential operations: what each process wrote, or `None` for a read, and
/// what it read.
fn in_turn(deeds: &[(Option<i64>, &[i64])]) -> History {
    let event = |at: usize, kind: Kind, (written, read): &(Option<i64>, &[i64])| Event {
        time: at as u64,
        process: Process::Client(at as u32 / 2),
        kind,
        f: if written.is_some() { Function::Write } else { Function::Read },
        key: Some("k:1".to_owned()),
        value: match kind {
            Kind::Ok => Value::Set(read.to_vec()),
            _ => written.map_or(Value::Nil, Value::Int),
        },
        node: None,
        version: None,
        error: None,
        waited: 0,
    };
    let both = |(at, deed)| [event(2 * at, Kind::Invoke, deed), event(2 * at + 1, Kind::Ok, deed)];
    History::from_events(deeds.iter().enumerate().flat_map(both)).unwrap()
}

#[test]
fn who_replaced_a_sibling_must_be_known() {
    let judge = |deeds: &[_]| FalseSiblings::new("k").check(&in_turn(deeds)).verdict();
    let one_had_read = [(Some(1), &[][..]), (Some(2), &[1]), (None, &[1, 2])];
    assert_eq!(judge(&one_had_read), Verdict::Invalid);
    let another_wrote_it_too =
        [(Some(1), &[][..]), (Some(2), &[]), (Some(2), &[1]), (None, &[1, 2])];
    assert_eq!(judge(&another_wrote_it_too), Verdict::Valid);
    // A client that retries can read its own first attempt.
    let had_read_itself = [(Some(1), &[][..]), (Some(2), &[2]), (None, &[1, 2])];
    assert_eq!(judge(&had_read_itself), Verdict::Valid);
}

/// Returns the values that `operation` shows.
fn shown(operation: &Operation) -> &[i64] {
    operation.reply().and_then(Value::elements).unwrap_or_default()
}

#[test]
fn missed_and_false_siblings_agree_with_a_comparison_of_all_operations() {
    let (mut stale, mut forked) = (0, 0);
    for seed in seeds(0..3_000) {
        let (history, ..) = live([Honesty::Loses, Honesty::Forks][seed as usize % 2], seed);
        let all = history.operations();
        let updates = || all.iter().filter(|it| it.is_update() && it.may_have_happened());
        let writes = || updates().filter_map(|it| Some((it, it.argument.number()?)));
        let misses = |read: &Operation, (write, value): (&Operation, i64)| {
            let may_replace = |update: &Operation| {
                let is_blind = !update.is_ok() && Some(write.invoked) < update.completed;
                Some(update.invoked) < read.completed
                    && (is_blind || shown(update).contains(&value))
            };
            write.precedes(read) && !shown(read).contains(&value) && !updates().any(may_replace)
        };
        let mut sights = all.iter().filter(|it| it.is_ok() && it.f != Function::ReadReplica);
        let is_stale = sights.any(|read| writes().any(|write| misses(read, write)));
        let finding = StaleReads::new("k").check(&history);
        assert_eq!(finding.verdict() == Verdict::Invalid, is_stale, "seed {seed}: {finding:#?}");
        let is_forked = |read: &&Operation| {
            let mut beside = writes().filter(|(_, value)| shown(read).contains(value));
            beside.any(|(by, _)| shown(by).iter().any(|value| shown(read).contains(value)))
        };
        let count = all.iter().filter(is_forked).count();
        let summary = FalseSiblings::new("k").check(&history).summary;
        let is_empty = !summary.contains("at once");
        assert!(
            is_empty && count == 0 || summary.contains(&format!("at once, {count} of")),
            "seed {seed}: {summary}"
        );
        stale += usize::from(is_stale);
        forked += usize::from(count > 0);
    }
    assert!(stale > scaled(100) && forked > scaled(100), "{stale} {forked}");
}
