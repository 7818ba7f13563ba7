//! A model server: when each update reaches each node, and how nodes answer reads.
//!
//! Times are milliseconds since the final reads began, on a clock that stands still while the machine stalls.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Function, Value};
use workloads::{Completion, Invocation};

/// The phase `quiesce` of every simulated suite.
pub(super) const QUIESCE: u64 = 8_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Data {
    Register,
    CasRegister,
    Siblings,
    Set,
    Lists,
    Counter,
    Queue,
    Log,
}

/// One update of a key. Later ones have higher values, and win.
#[derive(Clone, Debug)]
pub(super) struct Update {
    pub(super) key: usize,
    pub(super) value: i64,
    pub(super) is_delete: bool,
    pub(super) is_acknowledged: bool,
    /// From when on each node has it, if ever.
    pub(super) arrivals: Vec<Option<u64>>,
}

/// Which copy an ordinary read returns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Routing {
    /// The node's own, if it is a replica.
    #[default]
    Nearest,
    /// Each replica's in turn.
    Balanced,
    /// The first replica's, through any node.
    Forwarded,
    /// The first node's, and the others refuse.
    LeaderOnly,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    /// It accepts no connection before this time.
    pub(super) starts: u64,
    /// During this period it accepts connections, and never replies.
    pub(super) hangs: std::ops::Range<u64>,
    /// When it exits by itself.
    pub(super) crashes: Option<u64>,
    /// A key whose local reads fail.
    pub(super) unreadable: Option<usize>,
    /// It refuses local reads before this time.
    pub(super) loads: u64,
    /// During this period it shows nothing.
    pub(super) resynchronizes: std::ops::Range<u64>,
    /// For how long its ordinary reads repeat a result.
    pub(super) cache: u64,
    /// What the cache holds at first, if not the empty value.
    pub(super) cached: Option<Value>,
    /// Every so many reads of a key find nothing. 0: none does.
    pub(super) flaps: usize,
    /// From this time on it has lost all updates.
    pub(super) forgets: Option<u64>,
}

impl Node {
    pub(super) fn has_crashed(&self, time: u64) -> bool {
        self.crashes.is_some_and(|it| time >= it)
    }

    pub(super) fn answers(&self, time: u64) -> bool {
        time >= self.starts && !self.hangs.contains(&time) && !self.has_crashed(time)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) data: Data,
    pub(super) nodes: Vec<Node>,
    /// How many nodes hold each key.
    pub(super) replicas: usize,
    pub(super) updates: Vec<Update>,
    pub(super) routing: Routing,
    pub(super) has_local_reads: bool,
    /// Whether an ordinary read gives every replica what any has.
    pub(super) repairs: bool,
    /// Whether the target has a command that does that for all keys.
    pub(super) has_repair_command: bool,
    /// `None`: local reads need no isolation.
    pub(super) isolation: Option<Isolation>,
    pub(super) state: State,
}

/// How nodes answer while they are isolated. Meanwhile nothing replicates.
#[derive(Clone, Copy, Debug)]
pub(super) struct Isolation {
    /// The target's `isolated-reads`.
    pub(super) read: &'static str,
    /// For how long reads fail, until a node has noticed that it is alone.
    pub(super) detection: u64,
    /// Whether a node finds nothing of a key that it does not own, instead of refusing.
    pub(super) answers_any_key: bool,
}

/// What reads have changed. Pairs are a node and a key.
#[derive(Clone, Debug, Default)]
pub(super) struct State {
    reads: BTreeMap<(usize, usize), usize>,
    turns: BTreeMap<usize, usize>,
    cached: BTreeMap<(usize, usize), (u64, Value)>,
    delivered: BTreeSet<i64>,
}

impl Server {
    pub(super) fn replicas_of(&self, key: usize) -> Vec<usize> {
        let first = if self.replicas == self.nodes.len() { 0 } else { key };
        (first..first + self.replicas).map(|it| it % self.nodes.len()).collect()
    }

    /// Returns `None` if the node cannot be reached.
    pub(super) fn answer(
        &mut self,
        node: usize,
        read: &Invocation,
        time: u64,
    ) -> Option<Completion> {
        if !self.nodes[node].answers(time) {
            return None;
        }
        let key = read.key.rsplit(':').next().and_then(|it| it.parse().ok()).unwrap_or_default();
        let refusal = |error: &str| Some(Completion::Fail(error.to_owned()));
        if read.f == Function::ReadReplica {
            return if !self.has_local_reads {
                refusal("error 10: not supported")
            } else if !self.replicas_of(key).contains(&node) {
                refusal("NOTREPLICA")
            } else if time < self.nodes[node].loads {
                refusal("error 11: loading")
            } else if self.nodes[node].unreadable == Some(key) {
                refusal("error 14: bad checksum")
            } else {
                let value = self.copy(node, key, time);
                Some(Completion::Ok(value.clone(), Some(value.to_string())))
            };
        }
        if self.routing == Routing::LeaderOnly && node != 0 {
            return refusal("error 11: not the leader");
        }
        let value = match self.data {
            Data::Lists => self.transaction(node, &read.value, time),
            Data::Queue => self.dequeue(key, time),
            Data::Log => {
                // Defects show in the first poll of a round. The next one only finds the end of the log.
                let log = match read.value {
                    Value::Int(0) => self.read(node, key, time),
                    _ => self.value_of(&self.visible(node, key, time)),
                };
                let offsets = log.elements()?.to_vec();
                let records = offsets.into_iter().filter(|it| Some(*it) >= read.value.number());
                Value::List(records.map(|it| Value::Set(vec![it, it])).collect())
            }
            _ => self.read(node, key, time),
        };
        Some(Completion::Ok(value, None))
    }

    /// Returns the answer of a node that has been alone for `elapsed`, or `None` if it cannot be reached.
    pub(super) fn answer_alone(
        &mut self,
        node: usize,
        read: &Invocation,
        time: u64,
        elapsed: u64,
    ) -> Option<Completion> {
        let isolation = self.isolation.expect("only a target that asks for it is isolated");
        assert_eq!(read.f.name(), isolation.read);
        let local = Invocation { f: Function::ReadReplica, ..read.clone() };
        Some(match self.answer(node, &local, time)? {
            _ if elapsed < isolation.detection => Completion::Fail("error 0: timeout".to_owned()),
            Completion::Fail(error) if error == "NOTREPLICA" && isolation.answers_any_key => {
                Completion::Ok(self.value_of(&[]), None)
            }
            answer => answer,
        })
    }

    pub(super) fn repair(&mut self, time: u64) {
        for update in &mut self.updates {
            if update.arrivals.iter().flatten().any(|it| *it <= time) {
                update.arrivals.fill(Some(0));
            }
        }
    }

    fn transaction(&mut self, node: usize, steps: &Value, time: u64) -> Value {
        let Value::List(steps) = steps else { panic!("{steps} is no transaction") };
        let results = steps.iter().map(|step| {
            let Value::List(step) = step else { panic!("{step} is no step") };
            let list = self.read(node, step[1].number().unwrap() as usize, time);
            Value::List(vec![step[0].clone(), step[1].clone(), list])
        });
        Value::List(results.collect())
    }

    fn dequeue(&mut self, key: usize, time: u64) -> Value {
        let ready = self.visible(0, key, time).into_iter().map(|it| it.value).collect::<Vec<_>>();
        ready.into_iter().find(|it| self.state.delivered.insert(*it)).map_or(Value::Nil, Value::Int)
    }

    fn read(&mut self, node: usize, key: usize, time: u64) -> Value {
        let Node { cache, cached, .. } = &self.nodes[node];
        let first = (*cache, cached.clone().unwrap_or_else(|| self.value_of(&[])));
        let (expiry, cached) = self.state.cached.get(&(node, key)).cloned().unwrap_or(first);
        if time < expiry {
            return cached;
        }
        let mut replicas = self.replicas_of(key);
        replicas.retain(|it| self.nodes[*it].answers(time));
        let turn = self.state.turns.entry(key).and_modify(|it| *it += 1).or_default();
        let replica = match self.routing {
            Routing::Nearest if replicas.contains(&node) => node,
            Routing::Balanced => replicas[*turn % replicas.len()],
            _ => replicas[0],
        };
        let value = self.copy(replica, key, time);
        self.state.cached.insert((node, key), (time + self.nodes[node].cache, value.clone()));
        for update in self.updates.iter_mut().filter(|it| self.repairs && it.key == key) {
            if replicas.iter().any(|it| update.arrivals[*it].is_some_and(|at| at <= time)) {
                for replica in &replicas {
                    update.arrivals[*replica] = Some(0);
                }
            }
        }
        value
    }

    fn copy(&mut self, node: usize, key: usize, time: u64) -> Value {
        let count = *self.state.reads.entry((node, key)).and_modify(|it| *it += 1).or_insert(1);
        let Node { resynchronizes, flaps, forgets, .. } = &self.nodes[node];
        let is_empty = resynchronizes.contains(&time)
            || count.is_multiple_of(*flaps)
            || forgets.is_some_and(|it| time >= it);
        self.value_of(&if is_empty { Vec::new() } else { self.visible(node, key, time) })
    }

    fn visible(&self, node: usize, key: usize, time: u64) -> Vec<&Update> {
        let of_key = self.updates.iter().filter(|it| it.key == key);
        of_key.filter(|it| it.arrivals[node].is_some_and(|at| at <= time)).collect()
    }

    fn value_of(&self, updates: &[&Update]) -> Value {
        let values = updates.iter().map(|it| it.value);
        let latest = updates.last().filter(|it| !it.is_delete).map(|it| it.value);
        match self.data {
            Data::Register | Data::CasRegister => latest.map_or(Value::Nil, Value::Int),
            // Each writer has read the value before its own.
            Data::Siblings => Value::Set(latest.into_iter().collect()),
            Data::Counter => Value::Int(values.sum()),
            Data::Set | Data::Lists | Data::Queue | Data::Log => Value::Set(values.collect()),
        }
    }
}
