//! Draws correct servers that meet their deadlines, and plants lasting defects in them.

use checker::notes::TargetState;
use plan::seed::Seed;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;

use super::run::{RECOVERY, Scenario};
use super::server::{Data, Node, QUIESCE, Routing, Server, State, Update};

/// Each data type, with each choice of its checkers.
const WORKLOADS: [(Data, &[&str]); 16] = [
    (Data::Register, &["lost-writes", "convergence"]),
    (Data::Register, &["lost-writes", "convergence", "linearizability", "stale-reads"]),
    (Data::Register, &["lost-writes"]),
    (Data::Register, &["lost-writes", "resurrection"]),
    (Data::CasRegister, &["linearizability", "convergence"]),
    (Data::Siblings, &["lost-writes", "convergence", "resurrection", "false-siblings"]),
    (Data::Siblings, &["lost-writes"]),
    (Data::Set, &["lost-writes", "convergence"]),
    (Data::Set, &["lost-writes"]),
    (Data::Set, &["set", "convergence"]),
    (Data::Set, &["set"]),
    (Data::Set, &["set", "lost-writes"]),
    (Data::Lists, &["lost-writes"]),
    (Data::Counter, &["counter"]),
    (Data::Queue, &["at-least-once"]),
    (Data::Log, &["log"]),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Defect {
    /// No node keeps the last update of a key.
    LostEverywhere,
    LostOnOneNode,
    /// One replica gets an update only after twice its time.
    TooLate,
    /// Every second or third read of a replica finds nothing.
    Flapping,
    /// One node's cache is never invalidated.
    StaleForEver,
    /// Background work destroys a replica after the copies were equal.
    LateDamage,
    /// One node never answers.
    Down,
}

pub(super) struct Draw(ChaCha8Rng);

impl Draw {
    pub(super) fn new(seed: u64) -> Draw {
        Draw(Seed(seed).stream("simulation"))
    }

    fn chance(&mut self, one_in: u32) -> bool {
        self.0.random_ratio(1, one_in)
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.0).unwrap()
    }

    /// Returns a correct server, with its suite.
    pub(super) fn scenario(&mut self, seed: u64) -> Scenario {
        let (data, checkers) = self.one_of(&WORKLOADS);
        let is_of_keys = matches!(data, Data::Register | Data::Siblings | Data::Set);
        let targets = [TargetState::Idle, TargetState::Converged, TargetState::Restarted];
        let target = if self.chance(3) { self.one_of(&targets) } else { TargetState::Ready };
        let is_linearizable = checkers.contains(&"linearizability");
        let is_sharded =
            is_of_keys && !is_linearizable && target != TargetState::Restarted && self.chance(3);
        let (nodes, replicas) = match target {
            TargetState::Restarted => (1, 1),
            _ if is_sharded => (5, 3),
            _ => (3, 3),
        };
        let routing = match data {
            _ if is_linearizable => self.one_of(&[Routing::Forwarded, Routing::LeaderOnly]),
            Data::Counter | Data::Queue | Data::Log => Routing::Nearest,
            _ if !is_sharded && self.chance(6) => Routing::LeaderOnly,
            _ => self.one_of(&[Routing::Nearest, Routing::Balanced, Routing::Forwarded]),
        };
        let server = Server {
            data,
            nodes: vec![Node::default(); nodes],
            replicas,
            updates: self.updates(data, checkers, nodes),
            routing,
            has_local_reads: !self.chance(3),
            repairs: is_of_keys && self.chance(3),
            has_repair_command: false,
            isolation: None,
            state: State::default(),
        };
        let mut scenario = Scenario {
            seed,
            server,
            checkers,
            target,
            workloads: if self.chance(10) { 2 } else { 1 },
            background_work: if self.chance(8) { self.0.random_range(0..2 * QUIESCE) } else { 0 },
            stall: 0..0,
            interruption: None,
        };
        self.delay(&mut scenario);
        scenario
    }

    /// Returns acknowledged updates of a few keys, which every node has.
    fn updates(&mut self, data: Data, checkers: &[&str], nodes: usize) -> Vec<Update> {
        let deletes = checkers.contains(&"resurrection");
        let mut updates = Vec::new();
        for key in 0..self.0.random_range(1..=3) {
            let count = self.0.random_range(1..=3) + i64::from(deletes || data == Data::Queue);
            // Key 0 ends with a value, which defects need. Its first value is deleted, if any is.
            let removal = if key == 0 { 2 } else { self.0.random_range(2..=count + 1) };
            updates.extend((1..=count + i64::from(deletes && key == 0)).map(|number| Update {
                key,
                value: 10 * i64::try_from(key).unwrap() + number,
                is_delete: deletes && number == removal,
                is_acknowledged: true,
                arrivals: vec![Some(0); nodes],
            }));
        }
        updates
    }

    /// Adds the delays that the target's report and the checkers allow.
    fn delay(&mut self, scenario: &mut Scenario) {
        let Scenario { server, target, checkers, .. } = scenario;
        let is_strong = server.data == Data::Counter || checkers.contains(&"linearizability");
        let is_drained = matches!(server.data, Data::Queue | Data::Log);
        if *target == TargetState::Restarted {
            server.nodes[0].starts =
                if self.chance(2) { self.0.random_range(0..RECOVERY / 2) } else { 0 };
        }
        let may_lag = match (*target, server.data) {
            (TargetState::Idle | TargetState::Restarted, _) => server.data == Data::Queue,
            (TargetState::Converged, Data::Counter) => false,
            _ => true,
        };
        if may_lag && !self.chance(5) {
            self.lag(server, *target, is_strong);
        } else if *target == TargetState::Idle
            && !is_strong
            && matches!(server.data, Data::Register | Data::Siblings | Data::Set)
        {
            // The report covers the copies, and not the reads of clients.
            server.nodes[0].cache = self.0.random_range(0..QUIESCE / 2);
        }
        if *target != TargetState::Restarted && !is_drained && server.data != Data::Counter {
            (0..self.0.random_range(0..3)).for_each(|_| self.add_late_update(server));
        }
        if *target != TargetState::Restarted && self.chance(5) {
            let start = self.0.random_range(0..QUIESCE);
            scenario.stall = start..start + self.0.random_range(0..2 * QUIESCE);
        }
    }

    /// `is_strong`: the object is linearizable, and so up to date on its first node.
    fn lag(&mut self, server: &mut Server, target: TargetState, is_strong: bool) {
        let is_drained = matches!(server.data, Data::Queue | Data::Log);
        let last = server.nodes.len() - 1;
        let mut budget = QUIESCE * 9 / 10;
        if !is_strong && !is_drained && self.chance(4) {
            let node = self.0.random_range(0..=last);
            // A stale result may be cached just before the last update arrives.
            server.nodes[node].cache = self.0.random_range(0..budget / 2);
            budget /= 2;
        }
        let is_alike =
            !is_strong && (is_drained || target == TargetState::Converged || self.chance(3));
        let common = self.0.random_range(0..budget);
        for update in &mut server.updates {
            for arrival in update.arrivals.iter_mut().skip(usize::from(is_strong)) {
                // Hints make old updates arrive after new ones.
                let own = if self.chance(2) { 0 } else { self.0.random_range(0..budget) };
                *arrival = Some(if is_alike { common } else { own });
            }
        }
        if target != TargetState::Ready || is_drained {
            return;
        }
        match self.0.random_range(0..6) {
            0 => server.nodes[last].starts = self.0.random_range(0..RECOVERY / 2),
            1 => server.nodes[last].loads = self.0.random_range(0..RECOVERY * 3 / 4),
            2 if !is_strong => {
                let end = self.0.random_range(1..budget);
                server.nodes[last].resynchronizes = self.0.random_range(0..end)..end;
            }
            _ => {}
        }
    }

    /// Adds an indeterminate update, which takes effect at any time or never, and then spreads in time.
    fn add_late_update(&mut self, server: &mut Server) {
        let key = self.0.random_range(0..=server.updates.last().unwrap().key);
        let start = self.one_of(&[None, Some(3), Some(300), Some(QUIESCE), Some(2 * QUIESCE)]);
        let start = start.map(|latest| self.0.random_range(0..latest));
        let mut arrivals: Vec<_> = (0..server.nodes.len())
            .map(|_| start.map(|it| it + self.0.random_range(0..QUIESCE * 2 / 5)))
            .collect();
        arrivals[server.replicas_of(key)[0]] = start;
        let has_deletes = server.updates.iter().any(|it| it.is_delete);
        let value = 100 + i64::try_from(server.updates.len()).unwrap();
        let is_delete = has_deletes && self.chance(2);
        server.updates.push(Update { key, value, is_delete, is_acknowledged: false, arrivals });
    }

    /// Plants a defect that the final reads of `scenario` can see.
    pub(super) fn plant(&mut self, scenario: &mut Scenario) -> Defect {
        let Scenario { server, target, .. } = scenario;
        // A newer value would be a legitimate overwrite of the missing one.
        server.updates.retain(|it| it.is_acknowledged);
        let is_of_keys = matches!(server.data, Data::Register | Data::Siblings | Data::Set);
        let mut defects = vec![Defect::LostEverywhere];
        if !matches!(server.data, Data::Queue | Data::CasRegister) {
            defects.push(Defect::StaleForEver);
            defects.extend(
                (*target != TargetState::Restarted)
                    .then_some([Defect::LostOnOneNode, Defect::Flapping, Defect::LateDamage])
                    .into_iter()
                    .flatten(),
            );
            let is_prompt = server.nodes.iter().all(|it| it.starts == 0 && it.loads == 0);
            defects.extend((is_prompt && scenario.background_work == 0).then_some(Defect::TooLate));
            // A follower need not answer.
            let is_needed = server.routing != Routing::LeaderOnly;
            // A target that compares digests has noticed the node before the final reads.
            let is_unnoticed = matches!(target, TargetState::Ready | TargetState::Restarted);
            defects.extend((is_needed && is_unnoticed).then_some(Defect::Down));
        }
        let defect = self.one_of(&defects);
        // Ordinary reads reach the first replica with every routing.
        let victim = server.replicas_of(0)[0];
        let sees_copies =
            server.has_local_reads && scenario.checkers.contains(&"lost-writes") && is_of_keys;
        server.repairs &= sees_copies;
        // A cache would hide reads of the replica for a while.
        server.nodes.iter_mut().for_each(|it| it.cache = 0);
        let last = server.updates.iter_mut().rfind(|it| it.key == 0).unwrap();
        match defect {
            Defect::LostEverywhere => last.arrivals.fill(None),
            Defect::LostOnOneNode => last.arrivals[victim] = None,
            Defect::TooLate => {
                let time = if *target == TargetState::Restarted { RECOVERY } else { QUIESCE };
                last.arrivals[victim] = Some(2 * time);
            }
            Defect::Flapping => server.nodes[victim].flaps = self.one_of(&[2, 3]),
            Defect::StaleForEver => server.nodes[victim].cache = u64::MAX / 2,
            Defect::Down => server.nodes[victim].starts = u64::MAX,
            Defect::LateDamage => {
                scenario.background_work = scenario.stall.end + self.0.random_range(1..2 * QUIESCE);
                let idle = scenario.background_work - (scenario.stall.end - scenario.stall.start);
                server.nodes[victim].forgets = Some(self.0.random_range(0..idle));
            }
        }
        defect
    }
}
