//! Two partitions with transactions and a consumer group, and an oracle that tries every outcome
//! of the indeterminate transactions and every order of commits.

use std::collections::{BTreeMap, BTreeSet};

use checker::{CheckSettings, Property};

use super::log::{Record, format_records, from_offset};
use super::orders::{final_states, only_if, subsets};
use super::simulation::{Edn, Op, Outcome, System, World, vector};
use super::{Spec, history};

const KEYS: [usize; 2] = [0, 1];

#[derive(Clone)]
enum Call {
    Assign { keys: &'static [usize], subscribes: bool, seeks: bool },
    Txn { steps: Vec<Step>, executed: usize, rebalances: bool },
}

#[derive(Clone)]
enum Step {
    Send { key: usize, record: Record },
    Poll([Vec<Record>; 2]),
}

impl Call {
    fn executed(&self) -> &[Step] {
        match self {
            Call::Txn { steps, executed, .. } => &steps[..*executed],
            Call::Assign { .. } => &[],
        }
    }

    fn sent(&self, wanted: usize) -> Vec<Record> {
        let sends = self.executed().iter().filter_map(|step| match step {
            Step::Send { key, record } if *key == wanted => Some(*record),
            _ => None,
        });
        sends.collect()
    }

    fn batches(&self, key: usize) -> impl Iterator<Item = &[Record]> {
        self.executed().iter().filter_map(move |step| match step {
            Step::Poll(batches) if !batches[key].is_empty() => Some(&batches[key][..]),
            _ => None,
        })
    }

    fn polled(&self, key: usize) -> Vec<Record> {
        self.batches(key).flatten().copied().collect()
    }
}

/// The next offset for each assigned key.
type Positions = BTreeMap<usize, i64>;

#[derive(Default)]
struct Kafka {
    logs: [Vec<Record>; 2],
    last_offset: i64,
    /// The process that sent each uncommitted value.
    open: BTreeMap<i64, usize>,
    committed_offsets: [i64; 2],
    subscribers: [BTreeSet<usize>; 2],
    positions: BTreeMap<usize, Positions>,
    positions_at_begin: BTreeMap<usize, Positions>,
}

impl Kafka {
    fn assign(&mut self, world: &mut World, process: usize, keys: &[usize], seeks: bool) {
        let kept = self.positions.remove(&process).filter(|_| !world.always("forgets positions"));
        let start = |key: usize| match kept.as_ref().and_then(|kept| kept.get(&key)) {
            _ if seeks || world.always("forgets positions") => 0,
            Some(position) => *position,
            None => self.committed_offsets[key],
        };
        self.positions.insert(process, keys.iter().map(|key| (*key, start(*key))).collect());
    }

    fn poll(&mut self, world: &mut World, process: usize, is_final: bool) -> [Vec<Record>; 2] {
        KEYS.map(|key| {
            let Some(position) = self.positions.entry(process).or_default().get_mut(&key) else {
                return Vec::new();
            };
            let is_dirty = world.always("reads uncommitted records");
            let is_visible = |record: &&Record| {
                self.open.get(&record.value).is_none_or(|sender| is_dirty && *sender != process)
            };
            let visible = from_offset(&self.logs[key], *position).iter().take_while(is_visible);
            let batch: Vec<_> =
                visible.take(if is_final { 9 } else { world.index(4) }).copied().collect();
            *position = batch.last().map_or(*position, |last| last.offset + 1);
            batch
        })
    }
}

impl System for Kafka {
    type Call = Call;

    fn request(&mut self, world: &mut World, process: usize) -> Call {
        if !self.positions.contains_key(&process) || world.chance(0.1) {
            let (keys, subscribes) =
                (world.pick(&[&KEYS[..], &KEYS, &[0], &[1]]), world.always("has a group"));
            return Call::Assign { keys, subscribes, seeks: !subscribes && world.chance(0.2) };
        }
        let steps = (0..=world.index(3)).map(|_| match world.index(4) {
            key @ 0..2 => {
                Step::Send { key, record: Record { offset: 0, value: world.new_value() } }
            }
            _ => Step::Poll(Default::default()),
        });
        Call::Txn { steps: steps.collect(), executed: 0, rebalances: false }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        let process = op.process;
        match &mut op.call {
            // The producer of a transaction that timed out is fenced.
            _ if op.outcome == Outcome::Info => {}
            Call::Assign { keys, subscribes, seeks } => {
                let is_whole_topic = *subscribes && world.always("has one topic");
                self.assign(world, process, if is_whole_topic { &KEYS } else { keys }, *seeks);
                for key in keys.iter().filter(|_| *subscribes) {
                    self.subscribers[*key].insert(process);
                }
            }
            Call::Txn { steps, executed, .. } if *executed == steps.len() => {
                self.open.retain(|_, sender| *sender != process);
                for (key, position) in &self.positions[&process] {
                    self.committed_offsets[*key] = *position;
                }
                for key in KEYS.into_iter().filter(|_| world.always("has a group")) {
                    self.subscribers[key].extend(op.call.batches(key).map(|_| process));
                }
            }
            Call::Txn { steps, executed, rebalances } => {
                let positions = self.positions.entry(process).or_default();
                self.positions_at_begin.entry(process).or_insert(positions.clone());
                if !op.is_final && world.sometimes("has a group") {
                    // Clients log a rebalance only if it interrupts a transaction.
                    *rebalances |= *executed > 0;
                    for (key, position) in
                        positions.iter_mut().filter(|(key, _)| self.subscribers[**key].len() > 1)
                    {
                        *position = self.committed_offsets[*key];
                    }
                }
                match &mut steps[*executed] {
                    Step::Poll(batches) => *batches = self.poll(world, process, op.is_final),
                    Step::Send { key, record } => {
                        self.last_offset += 1;
                        record.offset = self.last_offset;
                        self.logs[*key]
                            .extend((!world.sometimes("tears transactions")).then_some(*record));
                        self.open.insert(record.value, process);
                    }
                }
                *executed += 1;
                return false;
            }
        }
        true
    }

    fn complete(&mut self, world: &mut World, op: &Op<Call>) {
        for log in self.logs.iter_mut().filter(|_| !world.always("keeps aborted records")) {
            log.retain(|record| self.open.get(&record.value) != Some(&op.process));
        }
        self.open.retain(|_, sender| *sender != op.process);
        let rewound = self.positions_at_begin.remove(&op.process);
        if !op.is_ok() && !world.always("does not rewind") {
            self.positions.extend(rewound.map(|positions| (op.process, positions)));
        }
    }

    fn restart(&mut self, world: &mut World) {
        if world.always("loses its tail") {
            self.logs[0].pop();
        } else if world.always("loses its head") && !self.logs[0].is_empty() {
            self.logs[0].remove(0);
        }
    }

    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        match so_far {
            [] => Some(Call::Assign { keys: &KEYS, subscribes: false, seeks: true }),
            [_, .., last] if KEYS.iter().all(|key| last.call.polled(*key).is_empty()) => None,
            _ => Some(Call::Txn {
                steps: vec![Step::Poll(Default::default())],
                executed: 0,
                rebalances: false,
            }),
        }
    }

    fn garble(call: &mut Call, world: &mut World) {
        match call {
            Call::Assign { .. } => {}
            Call::Txn { steps, .. } => match &mut steps[0] {
                Step::Send { record, .. } => record.offset += world.between(-1, 1),
                Step::Poll(batches) => {
                    let key = world.pick(&KEYS);
                    world.garble_list(&mut batches[key]);
                }
            },
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        let step = |step: &Step, has_result: bool| match step {
            Step::Send { key, record: Record { offset, value } } if has_result => {
                format!("[:send {key} [{offset} {{:id {value}}}]]")
            }
            Step::Send { key, record } => format!("[:send {key} {{:id {}}}]", record.value),
            Step::Poll([first, second]) if has_result => {
                format!("[:poll {{0 {} 1 {}}}]", format_records(first), format_records(second))
            }
            Step::Poll(_) => "[:poll]".to_owned(),
        };
        match &op.call {
            Call::Assign { keys, subscribes, seeks } => {
                let value = format!("{keys:?} :seek-to-beginning? {seeks}");
                Edn::new(if *subscribes { "subscribe" } else { "assign" }, &value, &value)
            }
            Call::Txn { steps, executed, rebalances } => {
                let up_to = |end: usize| {
                    vector(steps.iter().enumerate().map(|(at, it)| step(it, at < end)))
                };
                let log =
                    if *rebalances { " :rebalance-log [{:keys [0]} {:keys [1]}]" } else { "" };
                Edn::new("txn", &up_to(0), &(up_to(*executed) + log))
            }
        }
    }
}

fn is_read_committed(ops: &[Op<Call>]) -> bool {
    let indeterminate: Vec<_> = ops.iter().filter(|op| op.outcome == Outcome::Info).collect();
    commits_have_an_order(ops)
        && subsets(&indeterminate).any(|mut committed| {
            committed.extend(ops.iter().filter(|op| op.is_ok()));
            KEYS.into_iter().all(|key| is_one_log(ops, &committed, key))
        })
}

fn commits_have_an_order(ops: &[Op<Call>]) -> bool {
    // An aborted transaction polls too, and an early commit never hurts.
    let all: Vec<_> = ops.iter().map(|op| Op { outcome: Outcome::Ok, ..op.clone() }).collect();
    let step = |mut visible: BTreeSet<i64>, op: &Op<Call>| {
        let is_legal =
            KEYS.iter().flat_map(|key| op.call.polled(*key)).all(|it| visible.contains(&it.value));
        visible.extend(KEYS.iter().flat_map(|key| op.call.sent(*key)).map(|it| it.value));
        only_if(is_legal, visible)
    };
    !final_states(&all, &step).is_empty()
}

fn is_one_log(ops: &[Op<Call>], committed: &[&Op<Call>], key: usize) -> bool {
    let mut log: Vec<_> = committed.iter().flat_map(|op| op.call.sent(key)).collect();
    log.sort_unstable();
    let ascends = |records: &[Record]| records.is_sorted_by(|one, next| one.offset < next.offset);
    let known_before = |ms: u64| {
        let earlier = ops.iter().filter(|op| op.completed_ms < ms);
        earlier
            .flat_map(|op| {
                [op.call.polled(key), only_if(op.is_ok(), op.call.sent(key)).concat()].concat()
            })
            .max()
    };
    let appends = |op: &&Op<Call>| {
        ascends(&[known_before(op.invoked_ms).as_slice(), &op.call.sent(key)].concat())
    };
    let finals = ops.iter().filter(|op| op.is_final);
    let processes: BTreeSet<_> = ops.iter().map(|op| op.process).collect();
    ascends(&log)
        && committed.iter().all(appends)
        && finals.flat_map(|op| op.call.polled(key)).max() == known_before(u64::MAX)
        && processes.into_iter().all(|process| consumer_continues(ops, process, key, &log))
}

/// Tracks every index of `log` at which the consumer can be.
fn consumer_continues(ops: &[Op<Call>], process: usize, key: usize, log: &[Record]) -> bool {
    let anywhere = 0..=log.len();
    let (mut possible, mut is_subscribed) = (anywhere.clone(), false);
    for op in ops.iter().filter(|op| op.process == process) {
        let is_peer = |other: &Op<Call>| {
            let names_key = other.outcome != Outcome::Fail
                && matches!(other.call, Call::Assign { keys, subscribes: true, .. } if keys.contains(&key));
            // In a group, all but the final polls are by subscribers.
            (names_key || !other.is_final && !other.call.polled(key).is_empty())
                && other.process != process
                && other.invoked_ms < op.completed_ms
        };
        if is_subscribed && ops.iter().any(is_peer) {
            possible = anywhere.clone();
        }
        let rebalances = matches!(op.call, Call::Txn { rebalances: true, .. });
        let mut position = possible.clone();
        for batch in op.call.batches(key) {
            let mut starts = if rebalances { anywhere.clone() } else { position };
            let Some(start) = starts.find(|start| log[*start..].starts_with(batch)) else {
                return false;
            };
            position = start + batch.len()..=start + batch.len();
        }
        possible = match op.call {
            _ if rebalances => anywhere.clone(),
            _ if !op.is_ok() => possible,
            Call::Assign { keys, .. } if !keys.contains(&key) => anywhere.clone(),
            Call::Assign { seeks: true, .. } => 0..=0,
            _ if is_subscribed => 0..=*position.end(),
            _ => position,
        };
        if op.is_ok()
            && let Call::Assign { subscribes, .. } = op.call
        {
            is_subscribed = subscribes;
        }
    }
    true
}

#[test]
fn log_matches_the_oracle_and_simulator_of_kafka() {
    let defects = &[
        "forgets positions",
        "does not rewind",
        "reads uncommitted records",
        "keeps aborted records",
        "tears transactions",
        "loses its head",
        "loses its tail",
    ];
    Spec::<Kafka> {
        property: Property::Log,
        allowed: &["has a group", "has one topic"],
        defects,
        oracle: is_read_committed,
    }
    .test();
}

fn summary_after_a_send(operations: &str) -> String {
    let history = history(&format!("0 send [[:send 7 1]] > ok [[:send 7 [0 1]]]{operations}"));
    Property::Log.checker(&CheckSettings::default()).check(&history).summary
}

#[test]
fn empty_polls_from_one_position_are_stored_once() {
    let read = "; 1 assign [7 8 9] :seek-to-beginning? true > ok [7 8 9]
        ; 1 poll [[:poll]] > ok [[:poll {7 [[0 1]]}]]";
    let idle = "; 1 poll [[:poll]] > ok [[:poll {}]]".repeat(50);
    assert_eq!(summary_after_a_send(&format!("{read}{idle}")), "3 keys, 5 operations: all valid");
}

#[test]
fn records_that_two_transactions_process_are_counted() {
    let process = |id, outcome| {
        format!(
            "; {id} subscribe [7] > ok [7]; {id} txn [[:poll]] > {outcome} [[:poll {{7 [[0 1]]}}]]"
        )
    };
    for (outcome, end) in [("ok", "several committed transactions: 1"), ("fail", "all valid")] {
        let summary = summary_after_a_send(&(process(1, outcome) + &process(2, "ok")));
        assert!(summary.ends_with(end), "{summary}");
    }
}
