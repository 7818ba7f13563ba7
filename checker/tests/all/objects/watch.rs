//! A store with revisions, and an oracle that tries every revision for each indeterminate update.

use checker::Property;

use super::Spec;
use super::orders::{final_states, only_if};
use super::simulation::{Edn, Op, System, World, or_nil, vector};

/// A write, or a delete if there is no value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Change {
    revision: i64,
    value: Option<i64>,
}

#[derive(Clone)]
enum Call {
    /// A delete that found nothing has no revision.
    Update {
        value: Option<i64>,
        revision: Option<i64>,
    },
    Read {
        revision: i64,
        value: Option<i64>,
        is_future: bool,
    },
    Watch {
        start: i64,
        events: Vec<Change>,
        progress: Option<i64>,
    },
}

/// One key. Other keys use up some of the revisions.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Store {
    revision: i64,
    changes: Vec<Change>,
}

impl Store {
    fn value_at(&self, revision: i64) -> Option<i64> {
        self.changes.iter().rfind(|change| change.revision <= revision)?.value
    }

    fn between(&self, first: i64, last: i64) -> Vec<Change> {
        self.changes.iter().filter(|it| (first..=last).contains(&it.revision)).copied().collect()
    }
}

impl System for Store {
    type Call = Call;

    fn request(&mut self, world: &mut World, _: usize) -> Call {
        let revision = world.between((self.revision - 5).max(1), self.revision + 1);
        match world.index(10) {
            0..3 => Call::Update { value: Some(world.new_value()), revision: None },
            3..6 => Call::Update { value: None, revision: None },
            6..8 => Call::Read { revision, value: None, is_future: false },
            _ => Call::Watch { start: revision, events: Vec::new(), progress: None },
        }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        self.revision += i64::from(world.sometimes("has other keys"));
        let is_absent = self.value_at(self.revision).is_none();
        match &mut op.call {
            Call::Update { value: None, .. } if is_absent || world.sometimes("skips deletes") => {}
            Call::Update { value, revision } => {
                self.revision +=
                    i64::from(self.revision == 0 || !world.sometimes("reuses revisions"));
                *revision = Some(self.revision);
                let change = Change { revision: self.revision, value: *value };
                self.changes.extend((!world.sometimes("loses updates")).then_some(change));
            }
            Call::Read { revision, value, is_future } => {
                *is_future = *revision > self.revision;
                *value = self.value_at(if world.sometimes("reads the latest") {
                    self.revision
                } else {
                    *revision
                });
            }
            Call::Watch { start, events, progress } => {
                let reached = self.revision - world.between(0, 1);
                *events =
                    self.between(*start - i64::from(world.sometimes("starts early")), reached);
                events.retain(|_| !world.sometimes("drops events"));
                let claimed =
                    if world.always("reports progress early") { self.revision } else { reached };
                *progress = world.chance(0.5).then_some(claimed);
            }
        }
        true
    }

    fn garble(call: &mut Call, world: &mut World) {
        match call {
            Call::Update { value: None, revision } if world.chance(0.5) => *revision = None,
            Call::Update { revision, .. } => {
                *revision = Some(world.between(1, revision.unwrap_or(3) + 2));
            }
            Call::Read { value, is_future, .. } => {
                (*value, *is_future) = (world.any_value(), world.chance(0.2));
            }
            Call::Watch { events, .. } if world.chance(0.5) => world.garble_list(events),
            Call::Watch { start, events, .. } => {
                let revision =
                    events.last().map_or(*start, |last| last.revision) + world.between(0, 2);
                events.push(Change { revision, value: world.any_value() });
            }
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        let text =
            |value: &Option<i64>| value.map_or("nil".to_owned(), |value| format!("\"v{value}\""));
        match &op.call {
            Call::Update { value, revision } => Edn::new(
                if value.is_some() { "write" } else { "delete" },
                &text(value),
                &or_nil(*revision),
            ),
            Call::Read { revision, is_future: true, .. } => {
                Edn::new("read-at", revision, &":future")
            }
            Call::Read { revision, value, .. } => Edn::new("read-at", revision, &text(value)),
            Call::Watch { start, events, progress } => {
                let events =
                    events.iter().map(|it| format!("[{} {}]", it.revision, text(&it.value)));
                let all = events.chain(progress.map(|revision| format!("[{revision}]")));
                Edn::new(
                    "watch",
                    &format!("{{:revision {start}}}"),
                    &vector(all.filter(|_| op.is_ok())),
                )
            }
        }
    }
}

/// Returns the highest revision that a result names.
fn last_revision(call: &Call) -> i64 {
    match call {
        Call::Update { revision, .. } => revision.unwrap_or(0),
        Call::Read { revision, .. } => *revision,
        Call::Watch { events, progress, .. } => {
            progress.or(events.last().map(|it| it.revision)).unwrap_or(0)
        }
    }
}

fn has_one_timeline(ops: &[Op<Call>]) -> bool {
    let acked = ops.iter().filter(|op| op.is_ok());
    let limit = acked.clone().map(|op| last_revision(&op.call)).fold(0, i64::max) + 1;
    let update = |store: &Store, revision: i64, value: Option<i64>| {
        let is_legal = revision > store.revision && value.or(store.value_at(revision)).is_some();
        let changes = [&store.changes[..], &[Change { revision, value }]].concat();
        only_if(is_legal, Store { revision, changes })
    };
    let reach =
        |store: Store, revision: i64| Store { revision: store.revision.max(revision), ..store };
    let step = |store: Store, op: &Op<Call>| match op.call {
        Call::Update { value, .. } if !op.is_ok() => (store.revision + 1..=limit)
            .flat_map(|revision| update(&store, revision, value))
            .collect(),
        _ if !op.is_ok() => Vec::new(),
        Call::Update { value, revision: Some(revision) } => update(&store, revision, value),
        Call::Update { .. } => only_if(store.value_at(store.revision).is_none(), store),
        Call::Read { revision, is_future: true, .. } => only_if(revision > store.revision, store),
        Call::Read { revision, value, .. } => {
            only_if(store.value_at(revision) == value, reach(store, revision))
        }
        Call::Watch { start, progress: Some(end), .. } if start <= end => vec![reach(store, end)],
        Call::Watch { ref events, .. } => {
            vec![reach(store, events.last().map_or(0, |it| it.revision))]
        }
    };
    final_states(ops, &step).iter().any(|store| {
        acked.clone().all(|op| match &op.call {
            Call::Watch { start, events, .. } => {
                store.between(*start, last_revision(&op.call)) == *events
            }
            _ => true,
        })
    })
}

#[test]
fn watch_matches_its_oracle_and_simulator() {
    let defects = &[
        "drops events",
        "starts early",
        "reports progress early",
        "loses updates",
        "skips deletes",
        "reuses revisions",
        "reads the latest",
    ];
    Spec::<Store> {
        property: Property::Watch,
        allowed: &["has other keys"],
        defects,
        oracle: has_one_timeline,
    }
    .test();
}
