//! A lock service with leases and fencing tokens, and oracles for its properties.

use checker::{CheckSettings, Property, Verdict};

use super::Spec;
use super::orders::{final_states, only_if};
use super::simulation::{CLIENTS, Edn, Op, Outcome, System, World, parse, simulate, to_edn};

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Acquire,
    Renew,
    Release,
}

#[derive(Clone, Copy)]
struct Call {
    action: Action,
    owner: i64,
    lease_ms: u64,
    is_granted: bool,
    token: i64,
}

/// With `WAITS_FOR_CLIENTS`, no lease expires while its client relies on it.
#[derive(Default)]
struct LockService<const WAITS_FOR_CLIENTS: bool> {
    holder: Option<i64>,
    expires_ms: u64,
    last_token: i64,
    /// The last request of each client that has yet to release its lock.
    clients: [Option<Call>; CLIENTS],
}

impl<const WAITS_FOR_CLIENTS: bool> System for LockService<WAITS_FOR_CLIENTS> {
    type Call = Call;

    fn request(&mut self, world: &mut World, process: usize) -> Call {
        let (action, owner) = match self.clients[process % CLIENTS].filter(|_| world.chance(0.85)) {
            Some(last) if last.is_granted && world.chance(0.4) => (Action::Renew, last.owner),
            Some(last) => (Action::Release, last.owner),
            None => (Action::Acquire, world.new_value()),
        };
        // No event falls within the checker's allowance for clock drift.
        let call = Call {
            action,
            owner,
            lease_ms: world.pick(&[25, 55, 155]),
            is_granted: false,
            token: 0,
        };
        self.clients[process % CLIENTS] = Some(call);
        call
    }

    fn apply(&mut self, world: &mut World, Op { call, .. }: &mut Op<Call>) -> bool {
        let is_in_use = WAITS_FOR_CLIENTS
            && self.clients.iter().flatten().any(|it| Some(it.owner) == self.holder);
        if world.now_ms > self.expires_ms && !is_in_use || world.sometimes("forgets leases") {
            self.holder = None;
        }
        if call.action == Action::Acquire && self.holder.is_none() {
            let is_stale = world.sometimes("lowers tokens");
            self.last_token += if world.sometimes("repeats tokens") { 0 } else { 10 };
            (self.holder, call.token) =
                (Some(call.owner), self.last_token - if is_stale { 15 } else { 0 });
        }
        call.is_granted = self.holder == Some(call.owner);
        match call.action {
            Action::Acquire if !call.is_granted => return !world.always("blocks"),
            Action::Release if call.is_granted || world.sometimes("lets anyone release") => {
                self.holder = None;
            }
            _ if call.is_granted => self.expires_ms = world.now_ms + call.lease_ms,
            _ => {}
        }
        true
    }

    fn complete(&mut self, _: &mut World, op: &Op<Call>) {
        let is_over = op.call.action == Action::Release
            || op.call.action == Action::Acquire && is_refused(op);
        self.clients[op.process % CLIENTS] =
            (!is_over).then_some(Call { is_granted: is_granted(op), ..op.call });
    }

    fn garble(call: &mut Call, world: &mut World) {
        call.is_granted ^= world.chance(0.5);
        call.token += world.pick(&[-21, -11, 0, 11]);
    }

    fn format(Op { call, .. }: &Op<Call>) -> Edn {
        let argument = format!("{{:owner {} :lease_ms {}}}", call.owner, call.lease_ms);
        match call.action {
            Action::Acquire if call.is_granted => Edn::new("acquire", &argument, &call.token),
            action => Edn::new(
                ["acquire", "renew", "release"][action as usize],
                &argument,
                &call.is_granted,
            ),
        }
    }
}

fn is_granted(op: &Op<Call>) -> bool {
    op.is_ok() && op.call.is_granted
}

fn is_refused(op: &Op<Call>) -> bool {
    op.is_ok() && !op.call.is_granted
}

/// Returns the requests of each owner that got the lock, beginning with its acquire.
fn holds(ops: &[Op<Call>]) -> Vec<Vec<Op<Call>>> {
    let mut ops = ops.to_vec();
    for index in 0..ops.len() {
        let (earlier, [op, ..]) = ops.split_at_mut(index) else { continue };
        let previous = earlier.iter().rfind(|other| other.call.owner == op.call.owner);
        // After a refusal, there is nothing left to release.
        if op.call.action == Action::Release && !op.is_ok() && previous.is_some_and(is_refused) {
            op.outcome = Outcome::Fail;
        }
    }
    let acquires = ops.iter().filter(|op| op.call.action == Action::Acquire && is_granted(op));
    acquires
        .map(|first| ops.iter().filter(|op| op.call.owner == first.call.owner).cloned().collect())
        .collect()
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Model {
    now_ms: u64,
    holder: Option<i64>,
    last_owner: i64,
    renewed_ms: u64,
    expires_ms: u64,
}

/// Executes `op` as early as possible, on a server that expires a lease when another owner waits.
fn step(mut model: Model, op: &Op<Call>) -> Vec<Model> {
    let Call { action, owner, lease_ms, .. } = op.call;
    if is_refused(op) {
        return vec![model];
    }
    model.now_ms = model.now_ms.max(op.invoked_ms);
    if action == Action::Acquire {
        let now_ms = model.now_ms.max(model.expires_ms);
        model = Model { now_ms, holder: Some(owner), last_owner: owner, ..Model::default() };
    }
    let is_legal = model.holder == Some(owner) && (!op.is_ok() || model.now_ms < op.completed_ms);
    model.renewed_ms = model.renewed_ms.max(op.invoked_ms);
    model.expires_ms = model.renewed_ms + lease_ms;
    if action == Action::Release {
        (model.holder, model.expires_ms) = (None, 0);
    }
    only_if(is_legal, model)
}

fn leases_are_disjoint(ops: &[Op<Call>]) -> bool {
    !final_states(&holds(ops).concat(), &step).is_empty()
}

fn tokens_follow_the_holds(ops: &[Op<Call>]) -> bool {
    let mut holds = holds(ops);
    for hold in &mut holds {
        let mut grants = hold.clone();
        grants.retain(|op| op.call.action != Action::Release);
        let expires_ms = final_states(&grants, &step).iter().map(|it| it.expires_ms).min().unwrap();
        let is_denied = hold.iter().any(|op| is_refused(op) && op.completed_ms < expires_ms);
        if is_denied || hold[0].completed_ms > expires_ms {
            for op in hold {
                op.call.lease_ms = 0;
            }
        }
    }
    let can_precede = |first: &[Op<Call>], second: &[Op<Call>]| {
        let ends = final_states(&[first, &second[..1]].concat(), &step);
        ends.iter().any(|end| end.last_owner == second[0].call.owner)
    };
    holds.iter().all(|own| {
        let others = holds.iter().filter(|other| other[0].call.owner != own[0].call.owner);
        let overlaps =
            others.clone().any(|other| !can_precede(own, other) && !can_precede(other, own));
        others.filter(|other| other[0].call.token >= own[0].call.token).all(|later| {
            later[0].call.token != own[0].call.token
                && if overlaps { !later[0].precedes(&own[0]) } else { can_precede(own, later) }
        })
    })
}

fn one_client_relies_at_a_time(ops: &[Op<Call>]) -> bool {
    let relies = |hold: &[Op<Call>], ms: u64| {
        let end = hold.iter().find(|op| op.call.action == Action::Release || !is_granted(op));
        ms == hold[0].completed_ms
            || (hold[0].completed_ms..end.or(hold.last()).unwrap().invoked_ms).contains(&ms)
    };
    let holds = holds(ops);
    ops.iter().all(|op| holds.iter().filter(|hold| relies(hold, op.completed_ms)).count() <= 1)
}

#[test]
fn leases_match_their_oracle_and_simulator() {
    Spec::<LockService<false>> {
        property: Property::Leases,
        allowed: &["blocks", "lowers tokens"],
        defects: &["forgets leases", "lets anyone release"],
        oracle: leases_are_disjoint,
    }
    .test();
}

#[test]
fn fencing_matches_its_oracle_and_simulator() {
    Spec::<LockService<false>> {
        property: Property::Fencing,
        allowed: &["blocks"],
        defects: &["lowers tokens", "repeats tokens"],
        oracle: tokens_follow_the_holds,
    }
    .test();
}

#[test]
fn mutual_exclusion_matches_its_oracle_and_simulator() {
    Spec::<LockService<true>> {
        property: Property::MutualExclusion,
        allowed: &["blocks"],
        defects: &["forgets leases"],
        oracle: one_client_relies_at_a_time,
    }
    .test();
}

#[test]
fn tokens_are_checked_without_leases_and_owners() {
    for hidden in [":lease_ms", ":owner"] {
        let verdict = |seed, defect| {
            let mut world = World::new(seed, &["blocks"]);
            world.defect = defect;
            let text =
                to_edn::<LockService<false>>(&simulate::<LockService<false>>(&mut world, 60));
            let history = parse(&text.replace(hidden, ":other"));
            Property::Fencing.checker(&CheckSettings::default()).check(&history).verdict()
        };
        for seed in test_size::sample(0..1000) {
            assert_eq!(verdict(seed, None), Verdict::Valid, "seed {seed} without {hidden}");
        }
        for defect in ["lowers tokens", "repeats tokens"] {
            assert!(
                (0..20).any(|seed| verdict(seed, Some(defect)) == Verdict::Invalid),
                "{defect}"
            );
        }
    }
}
