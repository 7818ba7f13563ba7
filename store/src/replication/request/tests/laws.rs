//! Property tests: what holds for every request, whatever its calls return and in whatever order.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

const PRIMARIES: [&str; 3] = ["n1", "n2", "n3"];
const STAND_INS: [&str; 2] = ["n4", "n5"];

/// A request played to its end, with the observations made.
struct Play {
    target: Target,
    is_read: bool,
    open: Vec<(CallId, Call)>,
    /// The client's answers, each with the number of writing calls that were open or perhaps
    /// executed by then.
    told: Vec<(Result<Outcome, Failure>, usize)>,
    /// The number of writing calls that were, or may have been, executed.
    perhaps_done: usize,
    /// For each node that has acknowledged, the primary it counts for: itself, or the one it
    /// replaces.
    seats: BTreeMap<NodeId, NodeId>,
    /// Records that nodes have reported to hold.
    copies: Vec<(NodeId, Record)>,
    /// The number of nodes known to hold the result of a read when it was returned.
    holders: usize,
    hints: Vec<NodeId>,
    /// Whether the request had a record to store.
    has_stored: bool,
    /// Whether a primary replied that it had coordinated the write.
    is_forwarded: bool,
    /// Calls begun after the client's answer, except repairs.
    begun_after: Vec<CallId>,
    wakes: Vec<Patience>,
    calls: usize,
}

/// The nodes that have acknowledged already, each for itself.
fn holders(quorum: &WriteQuorum) -> BTreeMap<NodeId, NodeId> {
    let replicas = quorum.tally().replicas().iter();
    let holders = replicas.filter(|node| quorum.tally().has_answered(node));
    holders.map(|node| (node.clone(), node.clone())).collect()
}

fn writes(purpose: &Purpose) -> bool {
    !matches!(purpose, Purpose::Read | Purpose::ReadFor(_))
}

impl Play {
    fn of(target: Target, goal: Goal, chances: &[u8]) -> Play {
        let is_read = matches!(goal, Goal::Read);
        let mut play = Play {
            target: target.clone(),
            is_read,
            open: Vec::new(),
            told: Vec::new(),
            perhaps_done: usize::from(matches!(goal, Goal::Again(..))),
            seats: match &goal {
                Goal::Again(_, quorum) => holders(quorum),
                _ => BTreeMap::new(),
            },
            copies: Vec::new(),
            holders: 0,
            hints: Vec::new(),
            has_stored: false,
            is_forwarded: false,
            begun_after: Vec::new(),
            wakes: Vec::new(),
            calls: 0,
        };
        let (mut request, actions) = Request::begin(target, goal);
        play.note(actions);
        let mut chances = chances.iter().copied().chain(std::iter::repeat(250));
        while !play.open.is_empty() {
            let chance = chances.next().expect("the iterator is endless");
            if chance % 7 == 0
                && let Some(patience) = play.wakes.pop()
            {
                let actions = request.wake(patience);
                play.note(actions);
                continue;
            }
            let (id, call) = play.open.swap_remove(chance as usize % play.open.len());
            let heard = play.becomes(&id, call, chances.next().expect("the iterator is endless"));
            let actions = request.hear(&id, heard);
            play.note(actions);
        }
        assert!(request.is_over(), "the request has no open call, but is not over");
        play
    }

    fn note(&mut self, actions: Actions) {
        for action in actions {
            match action {
                Action::Call(id, call) => {
                    self.calls += 1;
                    self.has_stored |= id.purpose == Purpose::Store;
                    if !self.told.is_empty() && id.purpose != Purpose::Repair {
                        self.begun_after.push(id.clone());
                    }
                    self.open.push((id, call));
                }
                Action::Answer(result) => {
                    let open = self.open.iter().filter(|(id, _)| writes(&id.purpose)).count();
                    if let Ok(Outcome::Read(Some(read))) = &result {
                        let holders =
                            self.copies.iter().filter(|(_, held)| *held == *read.record());
                        let holders: BTreeSet<&NodeId> = holders.map(|(node, _)| node).collect();
                        self.holders = holders.len();
                    }
                    self.told.push((result, open + self.perhaps_done));
                }
                Action::Hint { owner, .. } => self.hints.push(owner),
                Action::Wake(patience) => self.wakes.push(patience),
                Action::Count(_) => {}
            }
        }
    }

    /// Chooses the result of a call by `chance`.
    fn becomes(&mut self, id: &CallId, call: Call, chance: u8) -> Result<Reply, CallError> {
        let is_own = id.to == self.target.me;
        let error = match chance {
            0..=30 if !is_own => CallError::NotConnected,
            31..=40 if !is_own => CallError::Overloaded,
            41..=60 if !is_own => CallError::Lost,
            61..=90 => CallError::Late,
            91..=100 => CallError::Refused("UNCERTAIN the engine failed".into()),
            _ => {
                self.perhaps_done += usize::from(writes(&id.purpose));
                return Ok(self.reply(id, call, chance));
            }
        };
        self.perhaps_done += usize::from(writes(&id.purpose) && !error.is_unsent());
        Err(error)
    }

    fn reply(&mut self, id: &CallId, call: Call, chance: u8) -> Reply {
        let held = match (self.target.policy, chance % 3) {
            (_, 0) => None,
            (Policy::Register, counter) => record(&format!("{counter}@n1")),
            (Policy::Siblings, 1) => record("milk@n1"),
            (Policy::Siblings, _) => record("tea@n2"),
            (Policy::Lww, micros) => record(&format!("{micros}us@n1")),
            (Policy::Consensus, _) => unreachable!("proposals serve this policy"),
        };
        match call {
            Call::Propose(_) => unreachable!("only proposals send this"),
            Call::Read { .. } => {
                self.copies.extend(held.clone().map(|held| (id.to.clone(), held)));
                Reply::Copy(held.map(Encoded::of))
            }
            Call::ReadHeld { .. } => Reply::Copy(held.map(Encoded::of)),
            Call::Store(record) => {
                self.copies.push((id.to.clone(), record.into_record()));
                self.seats.insert(id.to.clone(), id.to.clone());
                Reply::Done
            }
            Call::Hold { owner, .. } => {
                self.seats.entry(owner).or_insert_with(|| id.to.clone());
                Reply::Done
            }
            Call::Update { .. } => {
                self.seats.insert(id.to.clone(), id.to.clone());
                let updated = Encoded::of(record("milk@n1").unwrap());
                let context = updated.record().context();
                Reply::Updated(updated, context)
            }
            Call::Forward { .. } => {
                self.is_forwarded = true;
                Reply::Forwarded(Context::default())
            }
        }
    }
}

fn requests() -> impl Strategy<Value = (Target, Goal)> {
    let policies = prop::sample::select(vec![Policy::Register, Policy::Siblings, Policy::Lww]);
    let down = prop::collection::btree_set(prop::sample::select(vec!["n2", "n3", "n4"]), 0..3);
    (policies, 1..=3usize, 1..=3usize, 1..=5usize, any::<bool>(), 0..5, down).prop_map(
        |(policy, r, w, me, is_sloppy, goal, down)| {
            let me = node(&format!("n{me}"));
            let stand_ins = STAND_INS.iter().filter(|_| is_sloppy).map(|name| node(name)).collect();
            let down = down.into_iter().map(node).filter(|down| *down != me).collect();
            let primaries: Arc<[NodeId]> = PRIMARIES.map(node).into();
            let owners = primaries.clone().into();
            let causality = Causality::Dotted;
            let (primaries, r_level, w_level) =
                (primaries.into(), Level::Count(r), Level::Count(w));
            let target = Target {
                me,
                policy,
                causality,
                primaries,
                owners,
                stand_ins,
                down,
                r: r_level,
                w: w_level,
            };
            let goal = match goal {
                0 | 1 => Goal::Read,
                2 | 3 => goal_of("v"),
                _ => again("7us@n1", &["n2"], w),
            };
            (target, goal)
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4000))]

    /// A request keeps the invariants of its module, whatever its calls return.
    #[test]
    fn every_request_keeps_its_promises(
        (target, goal) in requests(),
        chances in prop::collection::vec(any::<u8>(), 0..60),
    ) {
        let play = Play::of(target, goal, &chances);
        let w = play.target.w.of(PRIMARIES.len()).expect("a level is drawn from what is possible");
        prop_assert_eq!(play.told.len(), 1, "the client must be answered exactly once");
        prop_assert!(play.calls <= 40, "{} calls", play.calls);
        prop_assert_eq!(&play.begun_after, &[], "nothing may be sent after the answer");
        let (result, perhaps_done) = &play.told[0];
        match result {
            Err(failure) if failure.is_definite() && !play.is_read => {
                prop_assert_eq!(*perhaps_done, 0, "{} must be definite", failure);
            }
            Ok(Outcome::Written(_)) if !play.is_forwarded => {
                let holders: BTreeSet<&NodeId> = play.seats.values().collect();
                prop_assert!(play.seats.len() >= w && holders.len() >= w, "{:?}", play.seats);
            }
            Ok(Outcome::Read(Some(_)))
                if play.target.policy == Policy::Register && play.target.stand_ins.is_empty() =>
            {
                prop_assert!(play.holders >= w, "only {} nodes hold it", play.holders);
            }
            _ => {}
        }
    }

    /// Each primary either has acknowledged the write, itself or through a stand-in, or has a hint.
    /// Exceptions: nothing was written on any node, or the coordinator has no record to keep.
    #[test]
    fn whoever_missed_a_write_has_a_hint(
        (target, goal) in requests(),
        chances in prop::collection::vec(any::<u8>(), 0..60),
    ) {
        let play = Play::of(target, goal, &chances);
        let has_record = !play.is_read && play.has_stored;
        let absent: Vec<NodeId> = play.target.primaries.iter()
            .filter(|owner| **owner != play.target.me && !play.seats.contains_key(*owner))
            .filter(|_| has_record && play.perhaps_done > 0)
            .cloned()
            .collect();
        prop_assert_eq!(&play.hints, &absent, "acknowledged: {:?}", play.seats);
    }
}
