//! Draws the mistakes of a run, and makes them.
//!
//! Computing a placement costs more than a run. So consecutive seeds share a script, and with it most
//! placements; they differ in timing, in the nodes that get the commands, and in all other faults.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use store::cluster::keyspaces::Keyspaces;
use store::cluster::map::{Phase, Wish};

use super::commands::Command;
use super::directories::Accident;
use crate::agenda::{Event, MS};
use crate::cluster::{Levels, NODES, Settings, keyspaces, member};
use crate::flaw::Flaw;
use crate::node::Node;
use crate::operator::{counts, narrow, single, usual};
use crate::plan::{KEYSPACES, Plan, Stream, stream};
use crate::world::World;

/// The number of consecutive seeds that share a script.
const SEEDS_PER_SCRIPT: u64 = 10;

/// Replication settings, in ascending order of `n`.
const LEVELS: [Levels; 5] =
    [counts(1, 1, 1), counts(2, 1, 2), counts(2, 2, 1), counts(3, 2, 2), counts(3, 2, 2)];

const ACCIDENTS: [Accident; 6] = {
    use Accident::{Cloned, DataDeleted, Emptied, IdentityDeleted, Restored};
    [Emptied, Restored, Restored, Cloned, DataDeleted, IdentityDeleted]
};

/// An action of the operator.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a run has only a few")]
pub(crate) enum OperatorAction {
    /// Sends a command to a random node, perhaps repeatedly.
    Send(Command),
    /// Waits for a phase of the current change, or for its end.
    Await(Option<Phase>),
    /// Destroys the machine of a node.
    Destroy(usize),
    /// Stops a node for some seconds.
    Suspend(usize),
    /// Restarts a node with a directory that is not the one it left.
    Mishandle(usize, Accident),
    /// Restarts a node with other keyspaces in its file.
    EditFile(usize, Keyspaces),
}

impl Plan {
    /// The plan of a run with a careless operator.
    pub(crate) fn careless(seed: u64, flaw: Option<Flaw>) -> Plan {
        let mut random = stream(seed / SEEDS_PER_SCRIPT, Stream::Operator);
        let nodes = pick(&mut random, &[1, 2, 3, 3, 3, 3, 4, 4]);
        let settings = Settings { levels: draw_levels(&mut random, nodes), ..usual(nodes) };
        let mut author = Author { random, names: nodes, subject: 0, script: Vec::new() };
        for _ in 0..author.random.random_range(1..=2) {
            author.add_episode();
        }
        let (settings, mistakes) = flaw.and_then(fixed_script).unwrap_or((settings, author.script));
        Plan {
            flaw,
            settings,
            mistakes,
            changes: [].into(),
            clients_in: None,
            is_reshaped: false,
            // Only the operator loses disks.
            is_safe: false,
            has_crashes: true,
            handover_ticks: 1,
            // The run ends earlier, soon after the last mistake.
            until: 30_000 * MS,
            ..Plan::new(seed, None)
        }
    }
}

/// The settings and the script for a flaw that few random scripts expose.
fn fixed_script(flaw: Flaw) -> Option<(Settings, Vec<OperatorAction>)> {
    let send = |wish, accepts_loss| OperatorAction::Send(Command::Change { wish, accepts_loss });
    let remove = |accepts_loss| send(Wish::Remove(Node::name(0)), accepts_loss);
    let reweigh = |node| send(Wish::Reweigh(Node::name(node), 0), false);
    Some(match flaw {
        Flaw::StrandedRecordsDeleted => {
            let switch = OperatorAction::Await(Some(Phase::Switch));
            (single(3), vec![reweigh(2), switch, OperatorAction::Destroy(0), remove(true)])
        }
        Flaw::GuardAsksOneNode => (
            single(3),
            vec![
                reweigh(2),
                OperatorAction::Await(None),
                OperatorAction::Suspend(0),
                remove(false),
            ],
        ),
        Flaw::IdentityVouchesForNoData => {
            (narrow(2), vec![OperatorAction::Mishandle(0, Accident::DataDeleted)])
        }
        Flaw::OldCopyAdmitted => {
            // These are refused, and leave time for a key to be deleted and reaped.
            let mut script = vec![OperatorAction::Send(Command::Cancel); 8];
            script.push(OperatorAction::Mishandle(0, Accident::Restored));
            (narrow(2), script)
        }
        _ => return None,
    })
}

fn pick<T: Copy>(random: &mut ChaCha8Rng, choices: &[T]) -> T {
    *choices.choose(random).expect("there are choices")
}

/// Settings for a cluster of this size; in half of the draws the same for all keyspaces.
fn draw_levels(random: &mut ChaCha8Rng, nodes: usize) -> [Levels; KEYSPACES.len()] {
    let possible = &LEVELS[..LEVELS.partition_point(|levels| levels.n <= nodes)];
    let levels = KEYSPACES.map(|_| pick(random, possible));
    if random.random() { levels } else { [levels[0]; KEYSPACES.len()] }
}

/// Writes a script, without knowing which of its commands will be refused.
struct Author {
    random: ChaCha8Rng,
    /// The number of node names used so far.
    names: usize,
    /// The node of the last mistake, which is likely to suffer the next one too.
    subject: usize,
    script: Vec<OperatorAction>,
}

impl Author {
    /// Adds a change, and things that go wrong in one of its phases.
    fn add_episode(&mut self) {
        if self.random.random_range(0..5) > 0 {
            self.add_change();
            let phases = [Phase::Copy, Phase::Copy, Phase::Switch, Phase::Switch, Phase::Leave];
            let phase = phases.get(self.random.random_range(0..=phases.len()));
            self.script.push(OperatorAction::Await(phase.copied()));
        }
        for _ in 0..self.random.random_range(1..=3) {
            let node = self.draw_node();
            match self.random.random_range(0..14) {
                0..=2 => self.add_outage(node, OperatorAction::Destroy(node)),
                3 | 4 => self.add_outage(node, OperatorAction::Suspend(node)),
                5 | 6 => self.script.push(OperatorAction::Send(Command::Cancel)),
                7 => self.add_change(),
                8 => {
                    let file = self.draw_keyspaces();
                    self.script.push(OperatorAction::EditFile(node, file));
                }
                9 => {
                    let accidents = [Accident::Cloned, Accident::Restored];
                    self.script.extend(accidents.map(|it| OperatorAction::Mishandle(node, it)));
                }
                _ => {
                    let accident = pick(&mut self.random, &ACCIDENTS);
                    self.script.push(OperatorAction::Mishandle(node, accident));
                }
            }
        }
    }

    fn add_change(&mut self) {
        let node = Node::name(self.draw_node());
        let wish = match self.random.random_range(0..10) {
            0..=2 => Wish::Join(member(self.draw_newcomer(), 1, 1)),
            3..=5 => Wish::Leave(node),
            6 => Wish::Reweigh(node, self.random.random_range(0..=2)),
            7 => Wish::Remove(node),
            _ => {
                let keyspaces = self.draw_keyspaces();
                return self.script.push(OperatorAction::Send(Command::Alter(keyspaces)));
            }
        };
        self.add_wish(wish);
    }

    fn add_outage(&mut self, node: usize, outage: OperatorAction) {
        self.script.push(outage);
        let wish = match self.random.random_range(0..4) {
            0 => return,
            1 => Wish::Replace(Node::name(node), member(self.draw_newcomer(), 1, 1)),
            _ => Wish::Remove(Node::name(node)),
        };
        self.add_wish(wish);
    }

    fn add_wish(&mut self, wish: Wish) {
        let accepts_loss = self.random.random_range(0..4) == 0;
        self.script.push(OperatorAction::Send(Command::Change { wish, accepts_loss }));
    }

    fn draw_keyspaces(&mut self) -> Keyspaces {
        keyspaces(&draw_levels(&mut self.random, self.names))
    }

    fn draw_node(&mut self) -> usize {
        if self.random.random_range(0..3) > 0 {
            self.subject = self.random.random_range(0..self.names);
        }
        self.subject
    }

    /// A new name, or sometimes a used one. One name is left for the runbook.
    fn draw_newcomer(&mut self) -> usize {
        if self.names == NODES - 1 || self.random.random_range(0..8) == 0 {
            return self.draw_node();
        }
        self.subject = self.names;
        self.names += 1;
        self.subject
    }
}

impl World {
    /// Makes the next mistake of the script, and schedules the one after it.
    pub(crate) fn make_mistake(&mut self) {
        let now = self.agenda.now();
        let Some(mistake) = self.careless.script.pop_front().filter(|_| now < self.plan.until)
        else {
            self.plan.until = self.plan.until.min(now + 1_000 * MS);
            return;
        };
        self.reset_losses_if_healthy();
        let longest = [50, 400, 1_500][self.nemesis.lot(3)];
        let mut pause = self.nemesis.ms(1, longest);
        match mistake {
            OperatorAction::Send(command) => self.send_repeatedly(&command),
            OperatorAction::Await(phase) => {
                let current = self.cluster.map.change.as_ref().map(|change| change.phase);
                if current.is_some() && current != phase && self.nemesis.lot(80) > 0 {
                    self.careless.script.push_front(mistake);
                }
                pause = 100 * MS;
            }
            OperatorAction::Destroy(node) => self.destroy(node),
            OperatorAction::Suspend(node) => {
                self.stop(node, false);
                let later = self.nemesis.ms(500, 4_000);
                self.agenda.enter(later, Event::Start(node));
            }
            OperatorAction::Mishandle(node, accident) => self.mishandle(node, accident),
            OperatorAction::EditFile(node, file) => {
                self.note(|| format!("the file of n{} is edited", node + 1));
                self.nodes[node].file = file;
                self.restart(node);
            }
        }
        self.agenda.enter(pause, Event::OperatorAction);
    }

    /// Sends a command up to three times, each time to any node that runs.
    fn send_repeatedly(&mut self, command: &Command) {
        let mut targets = Vec::new();
        for _ in 0..=self.nemesis.lot(3) {
            let running: Vec<usize> = (0..NODES).filter(|node| self.nodes[*node].is_up).collect();
            if !running.is_empty() {
                let via = running[self.nemesis.lot(running.len())];
                if self.execute(via, command).is_ok() {
                    targets.extend(self.cluster.map.change.as_ref().map(|it| it.to.clone()));
                }
            }
        }
        if targets.iter().any(|target| *target != targets[0]) {
            self.witness.violations.push(format!("{command:?} was undone by its repetition"));
        }
    }

    fn destroy(&mut self, node: usize) {
        if !self.may_lose(node) {
            return;
        }
        self.note(|| format!("the machine of n{} is destroyed", node + 1));
        self.careless.seen.insert(match self.cluster.map.change.as_ref().map(|it| it.phase) {
            None => "death outside a change",
            Some(Phase::Copy) => "death in copy",
            Some(Phase::Switch) => "death in switch",
            Some(Phase::Leave) => "death in leave",
        });
        self.record_lost_disk(node);
        self.nodes[node].wipe();
        self.careless.destroyed.insert(node);
    }
}
