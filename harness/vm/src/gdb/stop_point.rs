//! Chooses the operation at which a replay stops, and the processes whose symbols gdb loads.

use std::cmp::Reverse;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use checker::notes::{Crash, RunNote as _};
use checker::{History, Operation};
use jiff::Timestamp;
use serde_json::json;

use crate::protocol::{MappedFile, POLL_INTERVAL, Process};
use crate::{Recording, format};

/// Each start of a program has its own addresses, for which gdb loads the symbols again. Forks share them.
const ADDRESS_SPACES_MAX: usize = 8;

/// The moment before a client sends an operation.
pub struct StopPoint {
    pub(super) line_index: usize,
    pub(super) description: String,
    /// The input of `attach.py`.
    pub(super) node_json: String,
}

impl Recording {
    /// Finds the operation on `line` of the history, or else the last one of the first counterexample. Symbols are
    /// those of `node`, or else of the node that received the operation.
    pub fn stop_point(&self, line: Option<usize>, node: Option<&str>) -> Result<StopPoint> {
        let operation =
            line.map_or_else(|| self.last_of_counterexample(), |line| self.operation_on(line))?;
        let node = node
            .or(operation.node.as_deref())
            .context("the operation names no node; choose one with --node")?;
        let began = Duration::from_nanos(operation.began);
        let processes =
            self.find_processes(node, results::load_info(&self.run)?.started + began)?;
        let (mut objects, mut tags) = (Vec::new(), Vec::new());
        for process in &processes {
            let tag = json!({ "address": process.tag_address, "value": process.tag });
            if !tags.contains(&tag) {
                if tags.len() == ADDRESS_SPACES_MAX {
                    continue;
                }
                tags.push(tag);
            }
            for object in &process.objects {
                let object = json!({ "name": object.path, "file": self.locate(object), "address": object.address });
                if !objects.contains(&object) {
                    objects.push(object);
                }
            }
        }
        let key = operation.key.as_ref().map_or_default(|key| format!(" of {key}"));
        let receiver = operation.node.as_ref().map_or_default(|node| format!(" to {node}"));
        Ok(StopPoint {
            line_index: operation.invoked,
            description: format!(
                "line {} at {began:.3?}: process {} sends its {}{key}{receiver}",
                operation.line(),
                operation.process,
                operation.f
            ),
            node_json: json!({ "name": node, "objects": objects, "tags": tags }).to_string(),
        })
    }

    fn last_of_counterexample(&self) -> Result<Operation> {
        let findings = results::load_findings(&self.run)?;
        let last = findings.iter().flat_map(|it| &it.anomalies).find_map(|it| it.witness.last());
        last.cloned()
            .or_else(|| last_before_crash(&results::load_history(&self.run.history()).ok()?))
            .context("the run has no counterexample; choose a line of history.jsonl with --at LINE")
    }

    fn operation_on(&self, line: usize) -> Result<Operation> {
        let history = results::load_history(&self.run.history())?;
        let is_on_line = |it: &&Operation| {
            it.line() == line || it.completed.is_some_and(|index| index + 1 == line)
        };
        let operation = history.operations().iter().find(is_on_line).cloned();
        operation
            .with_context(|| format!("history.jsonl has no operation of a client on line {line}"))
    }

    /// Returns the processes of `node` at `time`, the largest first, and then those that start later.
    fn find_processes(&self, node: &str, time: Timestamp) -> Result<Vec<Process>> {
        let mut processes: Vec<Process> =
            serde_json::from_slice(&fs::read(self.part(format::PROCESSES))?)?;
        processes.retain(|it| {
            it.node == node && it.last_seen + 2 * POLL_INTERVAL >= time && !it.objects.is_empty()
        });
        ensure!(
            !processes.is_empty(),
            "no node {node} was seen at or after that operation; see --at and --node"
        );
        processes.sort_by_key(|it| {
            (it.first_seen.max(time + 2 * POLL_INTERVAL), Reverse(it.resident_pages))
        });
        Ok(processes)
    }

    /// Returns the host's file with the content of `object`, which may lie in an image or have been copied.
    fn locate(&self, object: &MappedFile) -> Option<&Path> {
        let (path, name) = (object.path.to_str()?, object.path.file_name()?);
        let candidates =
            self.files.sources.iter().filter(|(_, source)| source.attributes.size == object.size);
        let is_in_image =
            |recorded: &str| self.manifest.job.images.values().any(|it| recorded.starts_with(it));
        let (_, source) = candidates.max_by_key(|(recorded, _)| {
            (recorded.ends_with(path), Path::new(recorded).ends_with(name), is_in_image(recorded))
        })?;
        Some(&source.path)
    }
}

/// Returns the last operation that the first node to crash has answered, or else the first that was sent to it.
fn last_before_crash(history: &History) -> Option<Operation> {
    let mut events = history.events().iter().enumerate();
    let (line, crash) = events.find_map(|(line, it)| Some((line, Crash::from_event(it)?)))?;
    let mut sent = history
        .operations()
        .iter()
        .filter(|it| it.invoked < line && it.node.as_ref() == Some(&crash.node));
    let first = sent.next();
    sent.rfind(|it| it.error.is_none() && it.completed.is_some_and(|end| end < line))
        .or(first)
        .cloned()
}
