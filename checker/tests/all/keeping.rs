//! Tests the checkers of durability and convergence against their definitions.
//!
//! The histories are small and random, with correct and wrong replies, and with numbers, texts and
//! booleans as values. Each checker is compared with its definition, written as nested loops over
//! operations: slow, and obviously correct.

use std::collections::BTreeSet;

use checker::{
    Checker, Convergence, Event, Finding, Function, History, Kind, LostWrites, Operation, Process,
    Resurrection, SetFull, Value, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use test_size::{sample, scaled};

use crate::support::rng;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Use {
    Register,
    Siblings,
    Set,
}

fn pool() -> [Value; 5] {
    let text = |word: &str| Value::Text(word.to_owned());
    [Value::Int(1), Value::Int(2), Value::Int(900), text("a"), Value::Bool(true)]
}

fn list(values: Vec<Value>) -> Value {
    let numbers: Option<Vec<i64>> = values.iter().map(Value::number).collect();
    numbers.map_or(Value::List(values), Value::Set)
}

/// Returns the values in a reply: one, or several.
fn members(reply: &Value) -> Vec<Value> {
    match reply {
        Value::Nil => Vec::new(),
        Value::Set(numbers) => numbers.iter().copied().map(Value::Int).collect(),
        Value::List(values) => values.clone(),
        scalar => vec![scalar.clone()],
    }
}

struct Story<'r> {
    rng: &'r mut ChaCha8Rng,
    used: Use,
    events: Vec<Event>,
    state: Vec<Value>,
    /// The share of correct replies, in percent.
    honesty: u32,
}

impl Story<'_> {
    fn push(
        &mut self,
        process: u32,
        kind: Kind,
        f: &Function,
        value: Value,
        more: [Option<&str>; 2],
    ) {
        let node = if *f == Function::ReadReplica { process % 3 } else { 0 };
        let [version, error] = more.map(|text| text.map(str::to_owned));
        self.events.push(Event {
            time: self.events.len() as u64 * 1_000,
            process: Process::Client(process),
            kind,
            f: f.clone(),
            key: Some("k:1".to_owned()),
            value,
            node: Some(format!("n{node}")),
            version,
            error,
            waited: 0,
        });
    }

    fn ask(&mut self) -> (Function, Value) {
        let value = pool()[self.rng.random_range(0..5)].clone();
        match (self.rng.random_range(0..10), self.used) {
            (0..3, _) => (Function::Read, Value::Nil),
            (3..5, _) => (Function::ReadReplica, Value::Nil),
            (_, Use::Set) => (Function::Add, value),
            (5, _) => (Function::Delete, Value::Nil),
            _ => (Function::Write, value),
        }
    }

    fn happen(&mut self, f: &Function, argument: &Value) {
        match (f, self.used) {
            (Function::Add, _) if !self.state.contains(argument) => {
                self.state.push(argument.clone());
            }
            (Function::Write, _) => self.state = vec![argument.clone()],
            (Function::Delete, _) => self.state.clear(),
            _ => {}
        }
    }

    fn reply(&mut self) -> Value {
        let mut values = self.state.clone();
        if self.rng.random_range(0..100) >= self.honesty {
            values = pool().into_iter().filter(|_| self.rng.random_bool(0.4)).collect();
            if self.used == Use::Set && self.rng.random_ratio(1, 6) {
                values.extend(values.clone());
            }
        }
        match self.used {
            Use::Register => values.into_iter().next().unwrap_or(Value::Nil),
            Use::Siblings | Use::Set => list(values),
        }
    }

    fn end(&mut self, process: u32, f: &Function, argument: &Value) -> bool {
        let lot = self.rng.random_range(0..10);
        if lot == 0 {
            self.push(process, Kind::Fail, f, argument.clone(), [None, Some("NOTREPLICA n")]);
        } else if lot == 1 {
            self.push(process, Kind::Info, f, argument.clone(), [None, Some("timeout")]);
        } else {
            let tells = self.used == Use::Siblings && self.rng.random_bool(0.8);
            let is_read = matches!(f, Function::Read | Function::ReadReplica);
            let reply = if is_read || tells { self.reply() } else { argument.clone() };
            self.happen(f, argument);
            let version =
                (*f == Function::ReadReplica && self.rng.random_ratio(1, 4)).then_some("v");
            self.push(process, Kind::Ok, f, reply, [version, None]);
        }
        lot == 1
    }

    fn tell(mut self, operations: usize) -> History {
        if self.used == Use::Siblings {
            self.push(99, Kind::Invoke, &Function::Read, Value::Nil, [None, None]);
            self.push(99, Kind::Ok, &Function::Read, list(Vec::new()), [None, None]);
        }
        let mut open: Vec<Option<(u32, Function, Value)>> = vec![None; 3];
        let (mut asked, mut next) = (0, 0);
        while asked < operations {
            let at = self.rng.random_range(0..open.len());
            if let Some((process, f, argument)) = open[at].take() {
                self.end(process, &f, &argument);
            } else {
                let (f, argument) = self.ask();
                self.push(next, Kind::Invoke, &f, argument.clone(), [None, None]);
                open[at] = Some((next, f, argument));
                (asked, next) = (asked + 1, next + 1);
            }
        }
        for (process, f, argument) in open.into_iter().flatten() {
            if self.rng.random_bool(0.8) {
                self.end(process, &f, &argument);
            }
        }
        History::from_events(self.events).expect("a story keeps the rules")
    }
}

fn story(used: Use, seed: u64) -> History {
    let rng = &mut rng(seed);
    let honesty = [30, 80, 95, 100][seed as usize % 4];
    let operations = rng.random_range(2..12);
    Story { rng, used, events: Vec::new(), state: Vec::new(), honesty }.tell(operations)
}

fn shown(operation: &Operation) -> Vec<Value> {
    operation.reply().map_or_default(members)
}

fn shows(operation: &Operation, value: &Value) -> bool {
    shown(operation).contains(value)
}

fn is_update(operation: &Operation) -> bool {
    matches!(operation.f, Function::Write | Function::Delete | Function::Add)
}

/// Returns the updates that may have happened and leave `value`.
fn writers<'h>(all: &'h [Operation], value: &Value) -> Vec<&'h Operation> {
    let leaves = |o: &&Operation| is_update(o) && o.may_have_happened() && o.argument == *value;
    all.iter().filter(leaves).collect()
}

fn begun_before_end(writer: &Operation, read: &Operation) -> bool {
    writer.invoked < read.completed.expect("it was answered")
}

// ---------------------------------------------------------------- sets

#[derive(Default, Debug)]
struct Told {
    elements: usize,
    stable: usize,
    stale: usize,
    lost: usize,
    never_read: usize,
    recovered: usize,
    unexpected: usize,
    duplicated: usize,
}

fn told_of_a_set(all: &[Operation]) -> Told {
    let reads: Vec<&Operation> =
        all.iter().filter(|o| o.f == Function::Read && o.is_ok()).collect();
    let mut told = Told::default();
    for value in pool() {
        let adds = writers(all, &value);
        let seen: Vec<&&Operation> = reads.iter().filter(|read| shows(read, &value)).collect();
        if adds.is_empty() && seen.is_empty() {
            continue;
        }
        let present = seen.iter().map(|read| read.invoked).max();
        let absent = reads.iter().filter(|r| !shows(r, &value)).map(|r| r.invoked).max();
        let acks = adds.iter().filter(|add| add.is_ok()).map(|add| add.completed);
        let known = acks.chain(seen.iter().map(|read| read.completed)).flatten().min();
        let missed_when_known = known.zip(absent).is_some_and(|(known, absent)| known < absent);
        told.elements += 1;
        if present.is_some() && present > absent {
            told.stable += 1;
            told.stale += usize::from(missed_when_known);
        } else if missed_when_known {
            told.lost += 1;
        } else {
            told.never_read += 1;
        }
        told.recovered += usize::from(!seen.is_empty() && !adds.iter().any(|add| add.is_ok()));
        let first = adds.iter().map(|add| add.invoked).min();
        let too_early = |read: &&&Operation| first.is_none_or(|first| read.completed < Some(first));
        told.unexpected += usize::from(seen.iter().any(too_early));
        let twice = |read: &&&Operation| shown(read).iter().filter(|v| **v == value).count() > 1;
        told.duplicated += usize::from(seen.iter().any(twice));
    }
    told
}

fn names(finding: &Finding) -> BTreeSet<&str> {
    finding.anomalies.iter().map(|anomaly| anomaly.name.as_str()).collect()
}

fn sources_are_named(names: &BTreeSet<&str>) -> bool {
    let known = ["read of a value never written", "aborted read", "read from the future"];
    known.iter().any(|name| names.contains(name)) || names.contains("value never written")
}

#[test]
fn every_element_of_a_set_fares_as_the_definitions_say() {
    let mut seen = [0; 3];
    for seed in sample(0..100_000) {
        let history = story(Use::Set, seed);
        let told = told_of_a_set(history.operations());
        let finding = SetFull::new("k").check(&history);
        let strict = SetFull::new("k").linearizable().check(&history);
        let is_broken = told.lost + told.unexpected + told.duplicated > 0;
        let verdict = match (is_broken, told.stable) {
            (true, _) => Verdict::Invalid,
            (false, 0) => Verdict::Unknown,
            (false, _) => Verdict::Valid,
        };
        let context = || format!("seed {seed}: {told:?} {finding:#?} {:#?}", history.operations());
        if !history.operations().iter().any(|o| o.f == Function::Add || !shown(o).is_empty()) {
            assert_eq!(finding.verdict(), Verdict::Unknown);
            continue;
        }
        assert_eq!(finding.verdict(), verdict, "{}", context());
        if told.stale > 0 {
            assert_eq!(strict.verdict(), Verdict::Invalid, "{}", context());
            assert!(names(&strict).contains("stale read"), "{}", context());
        } else {
            assert_eq!(strict.verdict(), verdict, "{}", context());
        }
        let names = names(&finding);
        assert_eq!(names.contains("lost element"), told.lost > 0, "{}", context());
        assert_eq!(names.contains("duplicated element"), told.duplicated > 0, "{}", context());
        assert_eq!(sources_are_named(&names), told.unexpected > 0, "{}", context());
        if told.elements > 0 {
            let Told { stable, stale, lost, never_read, recovered, unexpected, duplicated, .. } =
                told;
            let words = format!(
                ": {stable} stable ({stale} of them temporarily stale), {lost} lost, \
                 {never_read} never read; {recovered} recovered, {unexpected} unexpected, \
                 {duplicated} duplicated"
            );
            assert!(finding.summary.contains(&words), "{words}\n{}", context());
        }
        seen[verdict as usize] += 1;
    }
    assert!(seen.iter().all(|count| *count > scaled(5_000)), "{seen:?}");
}

// ---------------------------------------------------------------- lost writes

/// Returns the last answered read of each node, and whether any node did not answer.
fn copies(all: &[Operation]) -> (Vec<&Operation>, bool) {
    let (mut copies, mut silent) = (Vec::new(), false);
    for node in ["n0", "n1", "n2"] {
        let asked =
            |o: &&Operation| o.f == Function::ReadReplica && o.node.as_deref() == Some(node);
        let Some(last) = all.iter().rfind(asked) else { continue };
        if last.is_ok() {
            copies.push(last);
        } else {
            silent |= last.error.as_deref() != Some("NOTREPLICA n");
        }
    }
    (copies, silent)
}

/// Returns what an update had read, if its reply says so.
fn had_read(update: &Operation) -> Option<Vec<Value>> {
    let tells = matches!(update.f, Function::Write | Function::Delete)
        && matches!(update.reply(), Some(Value::Set(_) | Value::List(_)));
    tells.then(|| shown(update))
}

fn loses(used: Use, all: &[Operation], copy: &Operation) -> bool {
    let updates = || all.iter().filter(|o| is_update(o) && o.may_have_happened());
    let due = || updates().filter(|update| update.precedes(copy));
    match used {
        Use::Set => due().any(|add| !shows(copy, &add.argument)),
        Use::Register => {
            let held = copy.reply().expect("it was answered");
            let is_followed = |write: &Operation| due().any(|later| write.precedes(later));
            let able: Vec<&Operation> =
                updates().filter(|w| w.argument == *held && begun_before_end(w, copy)).collect();
            let initial = held.is_nil() && due().next().is_none();
            let unknown = !held.is_nil() && able.is_empty();
            !(initial || unknown || able.iter().any(|write| !is_followed(write)))
        }
        Use::Siblings => due().any(|write| {
            let all_tell = updates().all(|update| !update.is_ok() || had_read(update).is_some());
            let may_have_taken = |update: &Operation| match had_read(update) {
                Some(read) => read.contains(&write.argument),
                None if update.is_ok() => write.invoked < update.completed.unwrap(),
                None => !all_tell || update.completed.is_none_or(|line| write.invoked < line),
            };
            write.f == Function::Write
                && !shows(copy, &write.argument)
                && !updates().any(|u| begun_before_end(u, copy) && may_have_taken(u))
        }),
    }
}

fn is_sight(operation: &Operation) -> bool {
    operation.is_ok() && (operation.f == Function::Read || had_read(operation).is_some())
}

fn lacks_a_source(all: &[Operation], read: &Operation) -> bool {
    let explained = |value: &Value| writers(all, value).iter().any(|w| begun_before_end(w, read));
    shown(read).iter().any(|value| !explained(value))
}

fn writes_are_kept_as_defined(used: Use, seeds: u64) {
    let mut seen = [0; 3];
    for seed in sample(0..seeds) {
        let history = story(used, seed);
        let all = history.operations();
        let (copies, silent) = copies(all);
        let is_lost = copies.iter().any(|copy| loses(used, all, copy));
        let unsourced = all.iter().filter(|o| is_sight(o)).chain(copies.iter().copied());
        let is_unsourced = unsourced.into_iter().any(|read| lacks_a_source(all, read));
        let finding = LostWrites::new("k").check(&history);
        let context = || format!("seed {seed}: {finding:#?} {all:#?}");
        if !all.iter().any(is_update) && copies.is_empty() && !is_unsourced {
            continue;
        }
        let verdict = match (is_lost || is_unsourced, copies.is_empty() || silent) {
            (true, _) => Verdict::Invalid,
            (false, true) => Verdict::Unknown,
            (false, false) => Verdict::Valid,
        };
        let names = names(&finding);
        assert_eq!(names.contains("lost acknowledged write"), is_lost, "{}", context());
        assert_eq!(sources_are_named(&names), is_unsourced, "{}", context());
        assert_eq!(finding.verdict(), verdict, "{}", context());
        seen[verdict as usize] += 1;
    }
    assert!(seen.iter().all(|count| *count as u64 > scaled(seeds / 20)), "{seen:?}");
}

#[test]
fn a_register_keeps_what_was_acknowledged_as_defined() {
    writes_are_kept_as_defined(Use::Register, 100_000);
}

#[test]
fn siblings_keep_what_was_acknowledged_as_defined() {
    writes_are_kept_as_defined(Use::Siblings, 100_000);
}

#[test]
fn a_set_keeps_what_was_acknowledged_as_defined() {
    writes_are_kept_as_defined(Use::Set, 100_000);
}

// ---------------------------------------------------------------- resurrection, convergence

fn is_gone(all: &[Operation], value: &Value, read: &Operation) -> bool {
    let able = writers(all, value);
    let able: Vec<&&Operation> = able.iter().filter(|w| begun_before_end(w, read)).collect();
    let takes_away =
        |o: &Operation| o.is_ok() && (o.f == Function::Delete || had_read(o).is_some());
    !able.is_empty()
        && all.iter().filter(|o| takes_away(o) && o.precedes(read)).any(|removal| {
            let saw = had_read(removal).is_some_and(|read| read.contains(value));
            let is_own = able.iter().any(|write| write.invoked == removal.invoked);
            let by_sight = saw && able.len() == 1;
            let by_time = able.iter().all(|write| write.precedes(removal));
            !is_own && (by_sight || by_time)
        })
}

fn what_is_gone_stays_away_as_defined(used: Use) {
    let mut seen = [0; 3];
    for seed in sample(0..50_000) {
        let history = story(used, seed);
        let all = history.operations();
        let (copies, silent) = copies(all);
        let finding = Resurrection::new("k").check(&history);
        let takes_away =
            |o: &Operation| o.is_ok() && (o.f == Function::Delete || had_read(o).is_some());
        if !all.iter().any(takes_away) {
            continue;
        }
        let mut reads = all.iter().filter(|o| is_sight(o)).chain(copies);
        let is_back = reads.any(|read| shown(read).iter().any(|value| is_gone(all, value, read)));
        let verdict = match (is_back, silent) {
            (true, _) => Verdict::Invalid,
            (false, true) => Verdict::Unknown,
            (false, false) => Verdict::Valid,
        };
        assert_eq!(finding.verdict(), verdict, "seed {seed}: {finding:#?} {all:#?}");
        seen[verdict as usize] += 1;
    }
    assert!(seen.iter().all(|count| *count > scaled(200)), "{seen:?}");
}

#[test]
fn what_was_deleted_from_registers_stays_away_as_defined() {
    what_is_gone_stays_away_as_defined(Use::Register);
}

#[test]
fn what_was_replaced_among_siblings_stays_away_as_defined() {
    what_is_gone_stays_away_as_defined(Use::Siblings);
}

#[test]
fn replicas_converge_as_defined() {
    let mut seen = [0; 3];
    for seed in sample(0..50_000) {
        let history = story(Use::Register, seed);
        let all = history.operations();
        let (copies, silent) = copies(all);
        let deleted = all.iter().any(|o| o.f == Function::Delete && o.may_have_happened());
        let differ = |one: &Operation, other: &Operation| {
            let shows_nothing = shown(one).is_empty() && shown(other).is_empty();
            let is_dropped = one.version.is_none() || other.version.is_none();
            (one.reply(), &one.version) != (other.reply(), &other.version)
                && !(deleted && shows_nothing && is_dropped)
        };
        let is_split = copies.iter().any(|one| copies.iter().any(|other| differ(one, other)));
        let first = copies.iter().map(|copy| copy.invoked).min();
        let last = copies.iter().filter_map(|copy| copy.completed).max();
        let is_disturbed = all.iter().any(|o| {
            let overlaps = Some(o.invoked) < last && o.completed.is_some() && o.completed > first;
            is_update(o) && o.may_have_happened() && overlaps
        });
        let verdict = match (is_split, is_disturbed, silent || copies.is_empty()) {
            (true, false, _) => Verdict::Invalid,
            (true, true, _) | (false, _, true) => Verdict::Unknown,
            (false, _, false) => Verdict::Valid,
        };
        let finding = Convergence::new("k").check(&history);
        assert_eq!(finding.verdict(), verdict, "seed {seed}: {finding:#?} {all:#?}");
        seen[verdict as usize] += 1;
    }
    assert!(seen.iter().all(|count| *count > scaled(200)), "{seen:?}");
}
