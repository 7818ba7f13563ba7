//! Tells how a few keys reached a replica that had missed a write: by a hint, by read repair or by Merkle repair.
//!
//! A story is built backwards from one delivery. Each step is a recorded event, and none is inferred, because the
//! store may have only counted others.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Function, History, Operation, OperationRef, Value};
use itertools::Itertools as _;

use crate::events::counterexample::lanes::Lanes;
use crate::events::counterexample::quorums::list_responders;
use crate::events::{Mechanism, RunEvents, Span, StoreEvent, Track, Window, seconds};
use crate::text::wording;

/// How many deliveries of each mechanism are compared.
const CANDIDATES_MAX: usize = 2_000;
/// A repair's story mentions a fault that ended at most this long before.
const RECENT_NANOS: i64 = 5_000_000_000;
/// How many of a key's updates are searched for the one that a hint holds.
const UPDATES_MAX: usize = 8;
/// The time before the first step and after the last one that the lanes show.
const MARGIN_NANOS: i64 = 20_000_000;

/// Each mechanism that delivers a record, with its name and how it works.
const DELIVERIES: [(Mechanism, &str, &str); 3] = [
    (
        Mechanism::HintHandedOff,
        "hinted handoff",
        "A hint is a write that a node keeps for an unreachable replica. If it counted towards a sloppy quorum, \
         the key’s other replicas get it too.",
    ),
    (
        Mechanism::ReadRepair,
        "read repair",
        "When the replies to a read differ, its coordinator updates the outdated replicas.",
    ),
    (
        Mechanism::MerkleRepair,
        "Merkle repair",
        "Replicas compare hash trees in the background, and exchange the records that differ.",
    ),
];

pub(super) struct Story {
    pub(super) title: String,
    pub(super) introduction: String,
    pub(super) lanes: Lanes,
    /// By time.
    pub(super) steps: Vec<StoryStep>,
}

pub(super) struct StoryStep {
    pub(super) time: i64,
    pub(super) text: String,
}

/// The recorded facts about one delivery of a key to a replica.
struct Delivery<'a> {
    event: &'a StoreEvent,
    key: &'a str,
    replica: &'a str,
    hint: Option<&'a StoreEvent>,
    /// The replica's fault when the hint was stored, or one that can explain a repair shortly after it.
    outage: Option<&'a Span>,
    /// The other deliveries of the key to the replica since then, latest first.
    earlier: Vec<&'a StoreEvent>,
}

/// Returns the clearest story of each mechanism that delivered a record.
pub(super) fn stories(history: &History, run: &RunEvents<'_>) -> Vec<Story> {
    let mut outages = run.spans(Window { from: 0, to: i64::MAX });
    outages.retain(|it| it.track != Track::Leader && it.class != "up");
    let keys: BTreeSet<_> = run.store_events().iter().filter_map(|it| it.key.as_deref()).collect();
    let updates = history.operation_refs().filter(|it| {
        it.is_update()
            && it.entry().may_have_happened()
            && it.key().is_some_and(|key| keys.contains(key))
    });
    let updates = updates.into_group_map_by(|it| it.key());
    let story = |&(mechanism, name, explanation): &(Mechanism, &str, &str)| {
        let mut by_key_and_peer = BTreeMap::<_, Vec<&StoreEvent>>::new();
        let candidates =
            run.store_events().iter().filter(|it| it.key.is_some()).filter_map(|event| {
                let before = by_key_and_peer.entry((&event.key, &event.peer)).or_default();
                let updates = updates.get(&event.key.as_deref()).map_or(&[][..], Vec::as_slice);
                let delivery = (event.mechanism == mechanism)
                    .then(|| Delivery::of(event, before, updates, &outages));
                before.push(event);
                delivery
            });
        let deliveries = candidates.take(CANDIDATES_MAX).flatten();
        Some(deliveries.min_by_key(Delivery::rank)?.story(name, explanation, history, run))
    };
    DELIVERIES.iter().filter_map(story).collect()
}

/// Whether `outage` can have kept one of a key's `updates` from its replica, or have taken it away.
fn can_explain_repair(outage: &Span, updates: &[OperationRef<'_>]) -> bool {
    let Window { from, to } = outage.window;
    // A node that was unreachable has kept what it had, and only misses what was sent meanwhile.
    let may_lose_data = !["paused", "pause", "partition"].contains(&outage.class);
    updates.iter().any(|it| {
        let is_overlapping = it.ended().is_none_or(|end| end.cast_signed() >= from);
        it.began().cast_signed() <= to && (is_overlapping || may_lose_data)
    })
}

impl<'a> Delivery<'a> {
    /// Collects the facts about `event`. Those `before` it have the same key and peer, and `updates` the same key.
    fn of(
        event: &'a StoreEvent,
        before: &[&'a StoreEvent],
        updates: &[OperationRef<'_>],
        outages: &'a [Span],
    ) -> Option<Delivery<'a>> {
        let replica = event.peer.as_deref().filter(|it| *it != event.node)?;
        let related = || before.iter().rev().copied();
        let outages = || outages.iter().filter(|it| it.node == replica);
        // The states of processes precede faults in `outages`, so a node that is also partitioned counts as down.
        let outage_at = |time| outages().find(|it| it.window.contains(time));
        let mut hint = None;
        let outage = if event.mechanism == Mechanism::HintHandedOff {
            let own = related().filter(|it| it.node == event.node);
            let pending = own.take_while(|it| it.mechanism != Mechanism::HintHandedOff);
            let stored = pending.filter(|it| it.mechanism == Mechanism::HintStored);
            hint = stored.min_by_key(|it| (outage_rank(outage_at(it.time)), it.time));
            outage_at(hint?.time)
        } else {
            let recently = Window { from: event.time - RECENT_NANOS, to: event.time };
            // A wipe ends only once the repairs have filled the node.
            let is_refill = |it: &Span| it.class == "wipe" && it.window.contains(event.time);
            let ended = outages().filter(|it| recently.contains(it.window.to) || is_refill(it));
            let causes = ended.filter(|it| can_explain_repair(it, updates));
            causes.min_by_key(|it| (outage_rank(Some(it)), -it.window.to))
        };
        let since =
            hint.map(|it| it.time).or(outage.map(|it| it.window.from)).unwrap_or(event.time);
        let recent = related().take_while(|it| it.time > since);
        let earlier = recent.filter(|it| it.mechanism != Mechanism::HintStored).collect();
        Some(Delivery { event, key: event.key.as_deref()?, replica, hint, outage, earlier })
    }

    /// The clearest story has the lowest rank: its replica was down, and nothing else brought it the key.
    fn rank(&self) -> (u8, usize, u64) {
        let delay = self.outage.map_or(0, |it| it.window.to.abs_diff(self.event.time));
        (outage_rank(self.outage), self.earlier.len(), delay)
    }

    fn story(
        &self,
        name: &str,
        explanation: &str,
        history: &History,
        run: &RunEvents<'_>,
    ) -> Story {
        let Delivery { key, replica, .. } = *self;
        let operations = history.operations_on(Some(key));
        let operations: Vec<&Operation> = operations.iter().collect();
        let write = self.missed_write(&operations, run);
        let trace = write.and_then(|it| run.request_trace(it));
        let events = self.events(run);
        let mut steps = self.outage.map_or_default(outage_steps);
        for event in &events {
            steps.push(StoryStep { time: event.time, text: format!("{} {event}.", event.node) });
        }
        let caveat = self.earlier.last().map_or_else(String::new, |first| {
            format!(
                " The key had also been sent to {replica} at {} s, by {}.",
                seconds(first.time),
                first.node
            )
        });
        let mut introduction = format!("{}{caveat} {explanation}", self.summary());
        if let (Some(write), Some(trace)) = (write, trace) {
            let request = wording::request(write);
            let node = write.node.as_ref().unwrap_or(&trace.coordinator);
            let route = if *node == trace.coordinator {
                node.clone()
            } else {
                format!("{node}, which forwards it to {}", trace.coordinator)
            };
            let text = format!("A client sends “{request}” for {key} to {route}.");
            steps.push(StoryStep { time: write.began.cast_signed(), text });
            let responders = list_responders(&trace.acknowledged);
            let text = format!("“{request}” succeeds, acknowledged by {responders}.");
            steps.extend(write.ended.map(|time| StoryStep { time: time.cast_signed(), text }));
            let replicas = wording::enumerate(&trace.placement.replicas);
            introduction = format!("{key} belongs on {replicas}. {introduction}");
        }
        let first = steps.iter().map(|it| it.time).min().unwrap_or(0);
        let window = Window { from: first - MARGIN_NANOS, to: self.event.time + MARGIN_NANOS };
        steps.extend(self.final_read(&operations, write));
        steps.sort_by_key(|it| it.time);
        Story {
            title: format!("How {key} reached {replica} by {name}"),
            introduction,
            lanes: Lanes::of_events(&events, window, run),
            steps,
        }
    }

    fn summary(&self) -> String {
        let Delivery { event: StoreEvent { node, time, .. }, replica, .. } = self;
        let time = seconds(*time);
        let state = self.outage.map(|it| match it.track {
            Track::Process => it.label.clone(),
            _ => format!("affected by {}", it.label),
        });
        match (self.hint, state) {
            (Some(_), Some(state)) => format!(
                "While {replica} was {state}, {node} stored a hint for it, and at {time} s handed the key off to it."
            ),
            (Some(_), None) => {
                format!(
                    "{node} stored a hint for {replica}, and at {time} s handed the key off to it."
                )
            }
            (None, Some(state)) => {
                format!("After {replica} had been {state}, {node} sent it the key at {time} s.")
            }
            (None, None) => format!("{node} sent the key to {replica} at {time} s."),
        }
    }

    /// Returns the store's events that the story mentions, by time.
    fn events(&self, run: &'a RunEvents<'_>) -> Vec<&'a StoreEvent> {
        let mut events = vec![self.event];
        events.extend(self.hint);
        events.extend(self.earlier.last());
        if let Some(outage) = self.outage.filter(|_| self.hint.is_some()) {
            let window = Window { from: outage.window.from, to: self.event.time };
            let about_replica = run.store_events().iter().filter(|it| {
                window.contains(it.time) && it.node == self.event.node && it.peer == self.event.peer
            });
            events.extend(about_replica.clone().find(|it| it.mechanism == Mechanism::MarkedDown));
            events.extend(about_replica.rev().find(|it| it.mechanism == Mechanism::MarkedUp));
        }
        events.sort_by_key(|it| it.time);
        events
    }

    /// Returns an update that began during the outage, and succeeded without the replica. For a hint, it began before the hint was
    /// stored, and one that the hint's holder acknowledged is preferred.
    fn missed_write<'h>(
        &self,
        operations: &[&'h Operation],
        run: &RunEvents<'_>,
    ) -> Option<&'h Operation> {
        let outage = self.outage?.window;
        let window = Window { to: outage.to.min(self.hint.unwrap_or(self.event).time), ..outage };
        let updates = operations.iter().rev().copied();
        let updates = updates
            .filter(|it| it.is_ok() && it.is_update() && window.contains(it.began.cast_signed()));
        let mut latest = None;
        for update in updates.take(UPDATES_MAX) {
            let Some(trace) = run.request_trace(update) else { continue };
            let has = |node: &str| trace.acknowledged.iter().any(|it| it.node == node);
            if has(self.replica) || trace.acknowledged.is_empty() {
                continue;
            }
            if has(&self.event.node) {
                return Some(update);
            }
            latest = latest.or(Some(update));
        }
        latest
    }

    fn final_read(
        &self,
        operations: &[&Operation],
        write: Option<&Operation>,
    ) -> Option<StoryStep> {
        let is_of_replica = |it: &Operation| it.node.as_deref() == Some(self.replica);
        let read = operations.iter().rfind(|it| !it.is_coordinated() && is_of_replica(it))?;
        let added = write.filter(|it| it.f == Function::Add).map(|it| &it.argument);
        let result = match (read.reply()?, added) {
            (Value::Set(all), Some(Value::Int(added))) if all.contains(added) => {
                format!("contains {added}")
            }
            (Value::Set(_), Some(Value::Int(added))) => format!("does not contain {added}"),
            _ => format!("returns {}", wording::reply(read)),
        };
        let text = format!("The final read of {}’s own copy {result}.", self.replica);
        Some(StoryStep { time: read.began.cast_signed(), text })
    }
}

fn outage_rank(outage: Option<&Span>) -> u8 {
    match outage.map(|it| it.class) {
        Some("down" | "kill" | "wipe") => 0,
        Some(_) => 1,
        None => 2,
    }
}

fn outage_steps(outage: &Span) -> Vec<StoryStep> {
    let Span { node, label, window, .. } = outage;
    let [begin, end] = match outage.class {
        "down" => [format!("{node} goes down."), format!("{node} is started again.")],
        "paused" => [format!("{node} is paused."), format!("{node}’s pause ends.")],
        _ => [format!("A fault begins: {label}."), format!("The fault ends: {label}.")],
    };
    let mut steps = vec![StoryStep { time: window.from, text: begin }];
    steps.extend((window.to != i64::MAX).then_some(StoryStep { time: window.to, text: end }));
    steps
}
