//! Executes a run from its first event to its verdict.
//!
//! ```text
//! clients and nemesis -> all faults end -> hints drain, replicas become equal -> last requests -> checks
//! ```

use store::replication::version::Context;

use crate::agenda::{MS, Micros};
use crate::cluster::NODES;
use crate::journal::Journal;
use crate::letter::Key;
use crate::operation::{Asked, Outcome};
use crate::plan::{KEYS, Plan, name};
use crate::world::World;

/// The longest delay of a message: this long after the last fault, one may still arrive.
const LATEST: Micros = 3_000 * MS;
/// Timeout for replicas to become equal after all faults have ended.
const REST: Micros = 120_000 * MS;

/// The result of a run.
pub(crate) struct Run {
    pub(crate) world: World,
    /// Violated guarantees, in the order in which they were found.
    pub(crate) violations: Vec<String>,
}

impl Run {
    /// Executes `plan`.
    pub(crate) fn of(plan: Plan, journal: Journal) -> Run {
        let mut world = World::new(plan, journal);
        world.start_clients();
        world.start_nemesis();
        while world.agenda.now() < world.plan.until {
            world.step();
        }
        world.heal();
        let judged = world.conclude();
        let mut violations = std::mem::take(&mut world.witness.violations);
        violations.extend(judged.unwrap_or_else(|restless| vec![restless]));
        Run { world, violations }
    }
}

impl World {
    fn heal(&mut self) {
        self.note(|| "all heals".to_owned());
        self.network.calm();
        self.plan.slow = 0;
        // Members that were declared dead end at last.
        let members = self.cluster.members.clone();
        for node in (0..NODES).filter(|node| !members.contains(node)) {
            self.stop(node, false);
        }
        for node in self.cluster.members.clone() {
            self.start(node);
        }
    }

    /// Checks the guarantees after all faults have ended. The replicas are checked before the last
    /// requests, because a write to each key would repair replicas that should have become equal by
    /// themselves.
    fn conclude(&mut self) -> Result<Vec<String>, String> {
        if self.plan.is_careless() {
            self.repair()?;
        }
        self.run_until_idle()?;
        let mut violations = self.conclude_corruption();
        violations.extend(self.judge_replicas());
        let last = self.ask_last()?;
        violations.extend(self.judge_replicas());
        violations.extend(self.judge_answers(&last));
        Ok(violations)
    }

    /// Continues until no work is left.
    fn run_until_idle(&mut self) -> Result<(), String> {
        let (earliest, latest) = (self.agenda.now() + LATEST, self.agenda.now() + REST);
        loop {
            for _ in 0..20 {
                self.step();
            }
            let restless = self.restless();
            if restless.is_none() && self.agenda.now() >= earliest {
                return Ok(());
            }
            if let Some(restless) = restless.filter(|_| self.agenda.now() >= latest) {
                return Err(format!("two minutes after all healed: {restless}"));
            }
        }
    }

    /// The work that is left, if any.
    fn restless(&self) -> Option<String> {
        for (place, node) in self.cluster.members.iter().map(|place| (*place, &self.nodes[*place]))
        {
            let id = &node.id;
            if !node.running.is_empty() || !node.waiting.is_empty() {
                return Some(format!("{id} has requests or calls under way"));
            }
            if !node.hints.is_empty() {
                let owners: Vec<_> = node.hints.owners().collect();
                return Some(format!("{id} keeps {} hints for {owners:?}", node.hints.len()));
            }
            if !node.catch_up.is_done() {
                let members = self.cluster.members.iter().map(|member| &self.nodes[*member]);
                let hints: Vec<_> = members.map(|it| (&it.id, it.hints.count_by_owner())).collect();
                return Some(format!(
                    "{id} has yet to catch up: {:?}; all hints: {hints:?}",
                    node.catch_up
                ));
            }
            if let Some(unfinished) = self.unfinished_repair(place) {
                return Some(unfinished);
            }
            if let Some(key) = self.misplaced(place).first() {
                return Some(format!("{id} holds {}, and is no replica of it", name(*key)));
            }
        }
        if let Some(change) = &self.cluster.map.change {
            return Some(format!("a change of members is under way: {change:?}"));
        }
        let divergent = self.divergent();
        let divergent = divergent.first().filter(|_| self.plan.has_crashes);
        divergent.map(|key| format!("the replicas of {} differ", name(*key)))
    }

    /// Reads, writes and reads every key once more, each time through another node; now all
    /// requests must succeed. *Returns* the last read of each key.
    fn ask_last(&mut self) -> Result<Vec<usize>, String> {
        let mut last = Vec::new();
        for key in 0..KEYS.len() {
            self.ask_once(key, 0, Asked::Read)?;
            let write =
                Asked::Write { deletes: false, context: Context::default(), saw: Vec::new() };
            self.ask_once(key, 1, write)?;
            last.push(self.ask_once(key, 2, Asked::Read)?);
        }
        self.run_until_idle()?;
        Ok(last)
    }

    fn ask_once(&mut self, key: Key, turn: usize, asked: Asked) -> Result<usize, String> {
        let members = self.cluster.members.iter().filter(|node| self.is_near_clients(**node));
        let members: Vec<usize> = members.copied().collect();
        let node = members[(key + turn) % members.len()];
        let operation = self.ask(turn, node, key, asked);
        while let Outcome::Open = self.clients.operations[operation].outcome {
            self.step();
        }
        match &self.clients.operations[operation].outcome {
            Outcome::Ok(_) => Ok(operation),
            other => Err(format!("{}: after all healed: {other:?}", name(key))),
        }
    }
}
