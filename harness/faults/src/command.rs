//! The `command` fault: runs an operator's command against nodes, such as a compaction or a step-down.
//!
//! It runs up to three commands for each node: `run`, then `evidence` to confirm the effect, and `undo` at the end.
//! They run in background tasks, and other faults may hit the same nodes meanwhile, for example by killing one.

use std::collections::BTreeMap;
use std::slice::from_ref;

use cluster::tasks::{JoinSet, join_all};
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use plan::targets::NodeContext;
use plan::targets::templates::Templates;
use rand::seq::SliceRandom;
use sandbox::process::command::is_start_failure;
use tokio::time::{Instant, sleep};

use super::prelude::*;

const UNDO_RETRY_PAUSE: Duration = Duration::from_millis(250);
/// If `run` fails and its node exits within this time, the exit is attributed to the command.
const EXIT_DELAY_MAX: Duration = Duration::from_secs(1);
/// How much of a command's output the history keeps.
const OUTPUT_CHARS_MAX: usize = 300;

fault_options! {
    /// Parameters of an operator's command.
    pub struct CommandSpec {
        /// Command that must exit 0 within `lasting` plus `timeouts.command`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        run: Vec<String>,
        /// Instead of `run`: one of the target's `actions`, or `any`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        action: Option<String>,
        /// Command that confirms the effect of `run` by exiting with 0. A node's exit that `may-exit` allows also
        /// confirms it; default: none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        evidence: Vec<String>,
        /// Runs at the end, and is retried for `timeouts.startup`; default: none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        undo: Vec<String>,
        /// The node's first exit during the fault is not a crash, and the node is restarted; default: false.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        may_exit: bool,
    }
}

/// One planned injection (an *act*). Templates such as `{{ip}}` in its commands are filled in when the fault begins.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CommandAct {
    nodes: Vec<String>,
    run: Vec<String>,
    /// The fault's planned duration (`lasting`). `run` may take this long, plus `timeouts.command`.
    #[serde(default, with = "duration")]
    extra_time: Duration,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    evidence: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    undo: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    may_exit: bool,
}

impl_affected!(CommandAct.nodes); // Tells the planner that this field lists the nodes that the act affects.

impl CommandSpec {
    /// Returns the commands to choose from: `run`, or else the target's predefined commands that `action` names.
    fn commands(&self, suite: &Suite) -> Vec<Vec<String>> {
        let Some(wanted) = &self.action else { return vec![self.run.clone()] };
        let actions = suite.cluster.actions().into_iter();
        actions.filter(|(name, _)| name == wanted || wanted == "any").map(|(_, run)| run).collect()
    }

    fn act(&self, run: Vec<String>, nodes: Vec<String>) -> CommandAct {
        let CommandSpec { evidence, undo, may_exit, lasting, .. } = self.clone();
        CommandAct { nodes, run, extra_time: lasting, evidence, undo, may_exit }
    }
}

impl CommandAct {
    /// Returns the commands `run`, `evidence` and `undo` for one node.
    fn render(&self, templates: &Templates) -> ValidationResult<[Vec<String>; 3]> {
        Ok([
            templates.render_command("run", &self.run)?,
            templates.render_command("evidence", &self.evidence)?,
            templates.render_command("undo", &self.undo)?,
        ])
    }
}

/// The name of each node, with the output or error of its command.
type Outcomes = Vec<(String, Result<String>)>;

/// The state of one active `command` fault.
#[derive(Default)]
pub struct Command {
    act: CommandAct,
    stage: Stage,
    is_heal_requested: bool,
    /// At most one task, which runs the commands of the current stage. Dropping the task kills the commands.
    task: JoinSet<Outcomes>,
    /// The nodes on which `run` has succeeded.
    succeeded_nodes: Vec<String>,
    /// When `run` had ended on all nodes.
    run_ended_at: Option<Instant>,
    /// The exit status of each node that has exited as `may-exit` allows.
    exits: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    RunningCommand,
    CheckingEvidence,
    AwaitingHeal,
    Undoing,
    #[default]
    Finished,
}

impl Fault for Command {
    type Options = CommandSpec;
    type Act = CommandAct;
    type Nemesis = Command;

    const INFO: FaultInfo = FaultInfo {
        name: "command",
        about: "An operator's command runs for each chosen node: a compaction, a step-down, a \
            failpoint. It runs on the node's machine, outside its sandbox, with the variables of \
            target templates. Faults that are listed later may hit the node meanwhile.",
        evidence: "the exit status and output of each command, or that its node was killed while it ran",
        example: "command: { run: [./compact, \"{{ip}}:{{port}}\"], every: 3s, lasting: 1s }",
        tags: &[FaultTag::RunsInBackground],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &CommandSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let nodes = suite.nodes_or_all(&spec.nodes);
        let commands = spec.commands(suite);
        if commands.is_empty() || spec.action.is_some() && !spec.run.is_empty() {
            let message = if spec.action.is_some() && spec.run.is_empty() {
                "needs a matching entry in `cluster.target.actions`"
            } else {
                "must select one of `cluster.target.actions`, and replaces `run`"
            };
            return Err(invalid_key(path, "action", message));
        }
        let mut acts = commands.into_iter().map(|run| spec.act(run, nodes.clone()));
        acts.try_for_each(|act| Self::validate_act(&act, suite, path))
    }

    fn validate_act(act: &CommandAct, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if act.run.is_empty() {
            return Err(invalid_key(path, "run", "names no program"));
        }
        for node in &act.nodes {
            let commands = act.render(&Templates::example(suite, node));
            commands
                .map_err(|it| ValidationError::at(&[path, &it.path[1..]].concat(), it.message))?;
        }
        Ok(())
    }

    fn draw(spec: &CommandSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let mut commands = spec.commands(cx.suite);
        commands.shuffle(rng);
        let run = commands.pop().unwrap_or_default();
        spec.common().draw_group_act(cx, rng, |nodes| spec.act(run, nodes))
    }

    fn describe_act(act: &CommandAct) -> ActInfo {
        let command = act.run.join(" ").replace('\n', " ");
        ActInfo::new(act, format!("{}: {command:.60}", act.nodes.join(" ")))
    }

    fn nemesis(act: CommandAct) -> Command {
        Command { act, ..Command::default() }
    }
}

impl Command {
    /// Enters `stage`, and starts its commands.
    fn start(&mut self, stage: Stage, cx: &FaultContext<'_>) -> Result<()> {
        let nodes =
            if stage == Stage::CheckingEvidence { &self.succeeded_nodes } else { &self.act.nodes };
        let (timeout, mut calls) = (cx.cluster.timeouts.command(), Vec::new());
        for node in cx.cluster.node_contexts(nodes) {
            let [run, evidence, undo] = self.act.render(&Templates::for_node(&node))?;
            let (command, timeout, retry_for) = match stage {
                Stage::RunningCommand => {
                    (run, timeout.saturating_add(self.act.extra_time), Duration::ZERO)
                }
                Stage::CheckingEvidence => (evidence, timeout, Duration::ZERO),
                _ if self.needs_undo(&node.name) => (undo, timeout, cx.cluster.timeouts.startup()),
                // A failed `run` may still have had an effect, so `undo` is tried, but only once.
                _ => (undo, timeout, Duration::ZERO),
            };
            calls.push(run_with_retries(node, command, timeout, retry_for));
        }
        self.stage = stage;
        self.task.spawn(join_all(calls));
        Ok(())
    }

    fn needs_undo(&self, node: &String) -> bool {
        self.succeeded_nodes.contains(node) && !self.exits.contains_key(node)
    }

    /// Records the results of the current stage, and enters the next one.
    fn advance(&mut self, outcomes: &Outcomes, cx: &mut FaultContext<'_>) -> Result<()> {
        let key = match self.stage {
            Stage::RunningCommand => "command",
            Stage::CheckingEvidence => "evidence command",
            _ => "undo command",
        };
        let described = outcomes.iter().map(|(node, result)| (node.clone(), describe(result)));
        cx.evidence.note_each(key, &described.collect());
        let succeeded: Vec<_> =
            outcomes.iter().filter(|(_, it)| it.is_ok()).map(|(node, _)| node.clone()).collect();
        if self.stage == Stage::Undoing {
            if let Some((node, result)) =
                outcomes.iter().find(|(node, result)| result.is_err() && self.needs_undo(node))
            {
                let why = format!("`undo` for {node} {}", describe(result));
                cx.evidence.note(FaultWindow::NOT_COMPLETE, why);
            }
            self.stage = Stage::Finished;
            return Ok(());
        }
        if self.stage == Stage::RunningCommand {
            self.run_ended_at = Some(Instant::now());
            self.succeeded_nodes.clone_from(&succeeded);
            if !self.act.evidence.is_empty() && !succeeded.is_empty() {
                return self.start(Stage::CheckingEvidence, cx);
            }
        }
        if (1..self.act.nodes.len()).contains(&succeeded.len()) {
            cx.evidence.note_unchecked("a `command` on all its nodes at once: it failed on some");
        }
        // The nodes were running when `run` began. If all are down now, another fault has interrupted the command.
        let is_interrupted = self.stage == Stage::RunningCommand
            && self.act.evidence.is_empty()
            && !self.act.may_exit
            && outcomes.iter().all(|(node, result)| {
                !cx.cluster.is_running(node)
                    && result.as_ref().is_err_and(|error| !is_start_failure(error))
            });
        if is_interrupted {
            cx.evidence.note_unchecked("how far a `command` got: it failed, and its node was down");
        }
        cx.evidence
            .set_effective(!succeeded.is_empty() || !self.exits.is_empty() || is_interrupted);
        self.stage = Stage::AwaitingHeal;
        Ok(())
    }

    async fn restart_exited(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        for node in self.act.nodes.iter().filter(|_| self.act.may_exit) {
            if let Some(exit) = cx.cluster.node(node)?.take_allowed_exit()? {
                self.exits.insert(node.clone(), exit.to_string());
                cx.evidence.note_each("exit", &self.exits);
                if self.succeeded_nodes.contains(node)
                    || self.run_ended_at.is_none_or(|ended_at| ended_at.elapsed() < EXIT_DELAY_MAX)
                {
                    cx.evidence.set_effective(true);
                } else {
                    let why =
                        format!("`run` failed, and later {node} {exit}, which may be a crash");
                    cx.evidence.note(FaultWindow::NOT_COMPLETE, why);
                }
                cx.cluster.restart(from_ref(node)).await?;
            }
        }
        Ok(())
    }
}

#[async_trait]
impl Nemesis for Command {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.act.nodes.retain(|node| cx.cluster.is_running(node));
        if self.act.nodes.is_empty() {
            cx.evidence.note("command", format!("was skipped: the node was {NOT_RUNNING}"));
            return Ok(());
        }
        if self.act.may_exit {
            cx.cluster.allow_exit(cx.fault, &self.act.nodes);
        }
        self.start(Stage::RunningCommand, &cx)
    }

    async fn poll(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.restart_exited(&mut cx).await?;
        if let Some(outcomes) = self.task.try_join_next() {
            self.advance(&outcomes?, &mut cx)?;
        }
        if self.stage == Stage::AwaitingHeal && self.is_heal_requested {
            self.stage = Stage::Finished;
            if !self.act.undo.is_empty() {
                self.start(Stage::Undoing, &cx)?;
            }
        }
        if self.is_over() {
            cx.cluster.allow_exit(cx.fault, &[]);
        }
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        self.is_heal_requested = true;
        self.poll(cx).await?;
        Ok(if self.is_over() { Healed::Done } else { Healed::StillRunning })
    }

    fn progress(&self) -> FaultProgress {
        let has_lasting_effect =
            self.act.may_exit || !self.act.undo.is_empty() && !self.succeeded_nodes.is_empty();
        match self.stage {
            Stage::RunningCommand | Stage::CheckingEvidence => FaultProgress::Applying,
            Stage::AwaitingHeal if has_lasting_effect => FaultProgress::Active,
            _ => FaultProgress::Complete,
        }
    }

    fn is_over(&self) -> bool {
        self.stage == Stage::Finished
    }

    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        cx.cluster.allow_exit(cx.fault, &[]);
        cx.evidence.note(FaultWindow::NOT_COMPLETE, "its commands were still running");
        Ok(())
    }
}

/// Runs `command` until it succeeds or `retry_for` has passed, and at least once.
async fn run_with_retries(
    node: NodeContext,
    command: Vec<String>,
    timeout: Duration,
    retry_for: Duration,
) -> (String, Result<String>) {
    let start = Instant::now();
    loop {
        let result = node.shell.run(&command, timeout).await;
        if result.is_ok() || start.elapsed() >= retry_for {
            return (node.name, result);
        }
        sleep(UNDO_RETRY_PAUSE).await;
    }
}

fn describe(result: &Result<String>) -> String {
    let text = match result {
        Ok(output) if output.trim().is_empty() => "succeeded".to_owned(),
        Ok(output) => format!("succeeded: {}", output.trim()),
        Err(error) => format!("failed: {error:#}"),
    };
    format!("{text:.OUTPUT_CHARS_MAX$}")
}
