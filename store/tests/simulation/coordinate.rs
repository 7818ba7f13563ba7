//! Simulated coordinators: execute the actions of requests.

use bytes::Bytes;

use store::config::{Causality, Level, Policy};
use store::peer::CallError;
use store::replication::hint::Hint;
use store::replication::request::{
    Action, Actions, Call, CallId, Failure, Goal, Numbering, Outcome, Patience, Purpose, Reply,
    Request, Target, Write,
};
use store::replication::version::{Context, Nonce, Record};

use rand::RngExt;

use crate::agenda::{Event, Micros};
use crate::disk::Then;
use crate::flaw::Flaw;
use crate::letter::{Answer, Ask, Key, Return};
use crate::node::{Asker, Errand, Node, Running, Task, Work};
use crate::operation::{Asked, Operation};
use crate::plan::{DEADLINE, KEYS};
use crate::world::World;

/// Spared replicas are asked after this fraction (1/100) of a request's time.
pub(crate) const HEDGE_SHARE: u64 = 100;
/// Silent replicas get a stand-in after this fraction (1/4) of a request's time.
const STAND_IN_SHARE: u64 = 4;
/// How many values a coordinator repeats in one record: few, so that it also begins new actors.
const SIBLINGS_MAX: usize = 3;

impl World {
    /// Begins the request for a client's operation.
    pub(crate) fn begin_asked(&mut self, operation: usize) {
        let asked = self.clients.operations[operation].clone();
        let node = asked.node;
        if self.plan.is_under_consensus(asked.key) {
            return self.enqueue(operation);
        }
        if let Err(failure) = self.check_load(node, asked.key, &asked.asked) {
            return self.client_hears(operation, Err(failure));
        }
        let goal = match &asked.asked {
            Asked::Read => Goal::Read,
            Asked::Write { context, .. } => {
                let value = asked.value().map(|number| Bytes::from(number.to_string()));
                let write = self.write_goal(node, asked.key, context.clone(), value);
                if KEYS[asked.key].policy == Policy::Register {
                    self.witness.given(&self.nodes[node].id, write.nonce, asked.number);
                }
                Goal::Write(write)
            }
        };
        let goal = self.with_expiry(goal, &asked);
        let deadline = self.agenda.now() + DEADLINE;
        let w = self.nodes[node].cluster.levels(asked.key).w;
        self.begin(node, Asker::Client(operation), asked.key, goal, w, deadline);
    }

    /// Gives an expiry time to a third of the operations on one register. Its reads return the record
    /// even if it has expired, so the checks notice if an older one is ever uncovered.
    fn with_expiry(&self, goal: Goal, operation: &Operation) -> Goal {
        let is_plain_run =
            self.plan.flaw.is_none() && !self.plan.is_careless() && !self.plan.has_lww;
        let is_chosen = is_plain_run && operation.key == 1 && operation.number.is_multiple_of(3);
        let now_ms = self.clock_ms(operation.node);
        let expires_ms = now_ms + operation.number * 37 % 300 + 1;
        match goal {
            Goal::Write(write) if is_chosen => Goal::WriteUntil(write, expires_ms),
            Goal::Read if is_chosen => {
                Goal::Expire { expires_ms: Some(expires_ms).filter(|ms| ms % 4 > 0), now_ms }
            }
            goal => goal,
        }
    }

    /// Begins an update that another node forwarded.
    pub(crate) fn begin_forwarded(
        &mut self,
        node: usize,
        back: Return,
        key: Key,
        (context, value, w): (Context, Option<Bytes>, Level),
        deadline: Micros,
    ) {
        let goal = Goal::Write(self.write_goal(node, key, context, value));
        self.begin(node, Asker::Node(back), key, goal, w, deadline);
    }

    fn write_goal(
        &mut self,
        node: usize,
        key: Key,
        context: Context,
        value: Option<Bytes>,
    ) -> Write {
        let mut nonce = self.nodes[node].nonce();
        if self.has(Flaw::GuestNumbersAgain) && KEYS[key].policy == Policy::Siblings {
            nonce = Nonce { epoch: 0, sequence: 0 };
        }
        Write { value, context, nonce, wall_micros: self.agenda.now() }
    }

    fn begin(
        &mut self,
        node: usize,
        asker: Asker,
        key: Key,
        goal: Goal,
        w: Level,
        deadline: Micros,
    ) {
        let task = Task { asker, key, deadline, is_answered: false };
        if self.serve_alone(node, task, &goal) {
            return;
        }
        let target = self.target(node, key, w);
        if !self.begin_agreement(node, task, &goal, &target) {
            let number = self.number();
            self.begin_request(node, number, task, goal, target);
        }
    }

    /// Begins a request.
    pub(crate) fn begin_request(
        &mut self,
        node: usize,
        number: u64,
        task: Task,
        goal: Goal,
        target: Target,
    ) {
        let is_read = matches!(goal, Goal::Read);
        let numbering = self.plan.flaw.is_none().then(|| Numbering {
            actors: self.nodes[node].fallback_actors.clone(),
            key: self.keys[task.key].clone(),
            siblings_max: SIBLINGS_MAX,
        });
        let (request, actions) = Request::begin_with(target, goal, numbering);
        self.note(|| format!("n{} begins request {number} for {:?}", node + 1, task.asker));
        let work = Work::Request(Box::new(request));
        self.nodes[node].running.insert(number, Running { work, task, is_read });
        self.carry_out(node, number, actions);
    }

    pub(crate) fn target(&mut self, node: usize, key: Key, w: Level) -> Target {
        let cluster = self.nodes[node].cluster.clone();
        let others = cluster.members.iter().filter(|other| **other != node);
        let believed: Vec<&usize> =
            others.filter(|other| self.is_believed_down(node, **other)).collect();
        let id = |at: &usize| self.nodes[*at].id.clone();
        let home = self.home_seen_by(node, key);
        let (primaries, stand_ins) = (home.primaries.clone(), home.stand_ins.clone());
        let is_flawed = self.has(Flaw::PendingOwnersIgnored);
        let owners = if is_flawed { primaries.clone() } else { home.owners.clone() };
        let (me, down) = (id(&node), believed.into_iter().map(id).collect());
        let (policy, causality) = (self.plan.policy(key), Causality::Dotted);
        let r = cluster.levels(key).r;
        if self.has(Flaw::QuorumOfAnyCentre) {
            let n = cluster.levels(key).n;
            let of_one = |level: Level| Level::Count(level.of(n).expect("levels are possible"));
            let (primaries, owners) = (primaries.all().clone().into(), owners.all().clone().into());
            let (r, w) = (of_one(r), of_one(w));
            return Target { me, policy, causality, primaries, owners, stand_ins, down, r, w };
        }
        Target { me, policy, causality, primaries, owners, stand_ins, down, r, w }
    }

    /// Beliefs are usually right, and always after all cuts have healed.
    fn is_believed_down(&mut self, node: usize, other: usize) -> bool {
        if !self.reach(node, other) {
            return self.random.random_range(0..3) > 0;
        }
        !self.network.is_calm() && self.random.random_range(0..20) == 0
    }

    /// Passes the result of a call to its request.
    pub(crate) fn request_hears(
        &mut self,
        node: usize,
        request: u64,
        id: &CallId,
        mut heard: Result<Reply, CallError>,
    ) {
        if self.has(Flaw::ForwardRepeated)
            && id.purpose == Purpose::Forward
            && let Err(CallError::Lost | CallError::Late) = heard
        {
            heard = Err(CallError::NotConnected);
        }
        self.note(|| format!("n{} request {request} hears of {id:?}: {heard:?}", node + 1));
        let running = self.nodes[node].running.get_mut(&request);
        let running = running.expect("a request exists until all its calls have ended");
        let Work::Request(work) = &mut running.work else { unreachable!("it is a request's call") };
        let actions = work.hear(id, heard);
        self.carry_out(node, request, actions);
    }

    /// Fires a timer of a request.
    pub(crate) fn wake(&mut self, node: usize, life: u64, request: u64, patience: Patience) {
        let at = &mut self.nodes[node];
        if at.is_up
            && at.life == life
            && let Some(Running { work: Work::Request(work), .. }) = at.running.get_mut(&request)
        {
            let actions = work.wake(patience);
            self.carry_out(node, request, actions);
        }
    }

    fn carry_out(&mut self, node: usize, request: u64, actions: Actions) {
        for action in actions {
            match action {
                Action::Call(id, call) => self.make(node, request, id, call),
                Action::Answer(result) => self.tell(node, request, result),
                Action::Hint { owner, record } => {
                    let key = self.keys[self.nodes[node].running[&request].task.key].clone();
                    self.note(|| format!("n{} keeps a hint for {owner}", node + 1));
                    let record = record.into_record();
                    self.keep(node, Hint { owner, key, record }, Then::Nothing);
                }
                Action::Wake(patience) => {
                    let (now, life) = (self.agenda.now(), self.nodes[node].life);
                    let deadline = self.nodes[node].running[&request].task.deadline;
                    let share = match patience {
                        Patience::Hedge => HEDGE_SHARE,
                        Patience::StandIn => STAND_IN_SHARE,
                    };
                    let later = deadline.saturating_sub(now) / share;
                    self.agenda.enter(later, Event::Wake { node, life, request, patience });
                }
                Action::Count(_) => {}
            }
        }
        if let Work::Request(work) = &self.nodes[node].running[&request].work
            && work.is_over()
        {
            self.nodes[node].running.remove(&request);
        }
    }

    fn make(&mut self, node: usize, request: u64, id: CallId, call: Call) {
        let running = &self.nodes[node].running[&request];
        let (key, is_read) = (running.task.key, running.is_read);
        let is_repair = id.purpose == Purpose::Repair;
        let deadline = if is_repair { self.agenda.now() + DEADLINE } else { running.task.deadline };
        let (to, is_store) = (Node::place(&id.to), id.purpose == Purpose::Store);
        if let Call::Store(record) = &call
            && let Record::Siblings(siblings) = &*record.record()
            && is_store
            && !self.nodes[node].cluster.is_primary(node, key)
        {
            self.witness.numbered(key, siblings);
        }
        let errand = Errand::Request(request, id);
        if is_read && is_store && self.has(Flaw::NoWriteBack) {
            let back = self.expect(node, errand, to);
            return self.agenda.enter(0, Event::Heard(back, Ok(Answer::Reply(Reply::Done))));
        }
        self.call((node, errand), to, (key, Ask::Call(call)), deadline);
    }

    pub(crate) fn tell(&mut self, node: usize, request: u64, result: Result<Outcome, Failure>) {
        let running = self.nodes[node]
            .running
            .get_mut(&request)
            .expect("a request exists until all its calls have ended");
        assert!(!running.task.is_answered, "a client must be answered exactly once");
        running.task.is_answered = true;
        match running.task.asker {
            Asker::Client(operation) => self.client_hears(operation, result),
            Asker::Nobody => {}
            Asker::Node(back) => {
                let reply = match result {
                    Ok(Outcome::Written(context)) => Ok(Reply::Forwarded(context)),
                    Ok(Outcome::Read(_)) => unreachable!("only updates are forwarded"),
                    Err(failure) => Err(CallError::Refused(failure.to_string())),
                };
                self.answer(node, back, reply.map(Answer::Reply));
            }
        }
    }
}
