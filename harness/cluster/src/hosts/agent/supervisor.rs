//! An *agent* is the program that runs one node on a remote host. This is its thread that owns the node's process. The
//! thread executes the harness's calls, and periodically sends the process status and new log output to the harness.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek};
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, Result};
use sandbox::process::command;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{MissedTickBehavior, interval};

use crate::hosts::protocol::{FromAgent, NodeCall, ProcessStatus};
use crate::instance::{Instance, LOG_FILE};
use crate::sync_watch::FsyncWatch;
use crate::tasks::block_on;
use crate::{clocks, tasks};

/// The interval between status messages. It equals the interval at which the harness polls nodes.
const STATUS_INTERVAL: Duration = Duration::from_millis(50);
/// The most log output in one message, because the harness holds each message in memory.
const OUTPUT_BYTES_MAX: u64 = 1 << 20;

struct Supervisor {
    node_directory: PathBuf,
    instance: Option<Instance>, // The node's process and data directory, once they are created.
    /// Measures how long this host's disk takes for an fsync, from `NodeCall::WatchDisk` until `NodeCall::SlowestSync`.
    sync_watch: Option<FsyncWatch>,
    /// The node's log, positioned after the output that was already read.
    log: File,
    /// Log output that was read but not sent. Between messages, it holds at most an incomplete UTF-8 character.
    unsent: Vec<u8>,
    outbox: Sender<FromAgent>,
}

/// Starts the thread. `calls` carries each call with the id for its reply. Closing that channel kills the node.
pub(super) fn spawn(
    node_dir: &Path,
    calls: UnboundedReceiver<(u64, NodeCall)>,
    outbox: Sender<FromAgent>,
) -> Result<JoinHandle<()>> {
    let log = OpenOptions::new().read(true).append(true).create(true).open(node_dir.join(LOG_FILE));
    let log = log.with_context(|| format!("failed to create the log in {}", node_dir.display()))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (node_directory, unsent) = (node_dir.to_owned(), Vec::new());
    let supervisor =
        Supervisor { node_directory, instance: None, sync_watch: None, log, unsent, outbox };
    Ok(std::thread::spawn(move || block_on(&runtime, supervisor.run(calls))))
}

impl Supervisor {
    async fn run(mut self, mut calls: UnboundedReceiver<(u64, NodeCall)>) {
        let mut ticks = interval(STATUS_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                call = calls.recv() => match call {
                    Some((call_id, call)) => self.handle_call(call_id, call).await,
                    None => return,
                },
                _ = ticks.tick() => self.send_status(),
            }
        }
    }

    async fn handle_call(&mut self, call_id: u64, call: NodeCall) {
        let instance = self.instance.as_mut().context("the node was not created");
        let result = match call {
            // On a remote host, the node gets neither a network namespace nor a root file system of its own.
            NodeCall::Create(setup) => Instance::create(*setup, None, None).map(|instance| {
                self.instance = Some(instance);
                Value::Null
            }),
            // A `Request` concerns the node's machine, such as its files. An `Order` controls the node's process.
            NodeCall::Request(request) => instance.and_then(|node| node.handle_request(request)),
            NodeCall::Order(command) => async { instance?.execute(command).await }.await,
            NodeCall::Run { environment, words: argv, timeout } => {
                return self.spawn_reply(call_id, async move {
                    command::run(&argv, &environment, timeout).await
                });
            }
            NodeCall::WatchDisk => {
                self.sync_watch = Some(FsyncWatch::start(&self.node_directory));
                Ok(Value::Null)
            }
            NodeCall::SlowestSync => {
                let watch = self.sync_watch.take().context("the disk has no fault injection layer");
                return self.spawn_reply(call_id, async { watch?.finish().await });
            }
            NodeCall::ReadClock { client: address, timeout } => {
                return self.spawn_reply(call_id, clocks::measure_clock_offset(address, timeout));
            }
        };
        self.send_status();
        self.send(FromAgent::reply(call_id, result));
    }

    fn spawn_reply<T: Serialize>(
        &self,
        call_id: u64,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) {
        let outbox = self.outbox.clone();
        tasks::spawn(async move {
            let result = work.await.map(|result| json!(result));
            outbox.send(FromAgent::reply(call_id, result))
        });
    }

    /// Sends the process status and new log output. The log is read second, so an exit arrives with its last lines.
    fn send_status(&mut self) {
        let Some(instance) = &mut self.instance else { return };
        // If the process cannot be inspected, the next command fails and reports the cause.
        let exit = instance.exit_status().unwrap_or_default();
        let status = ProcessStatus { exit, waited: instance.cpu_wait() }; // Time spent waiting for a CPU.
        // Split long output, and report an exit only in the last message. After a read error, the next call continues.
        let log_length = self.log.metadata().map_or(0, |file| file.len());
        while (&self.log)
            .take(OUTPUT_BYTES_MAX)
            .read_to_end(&mut self.unsent)
            .is_ok_and(|bytes| bytes > 0)
            && self.log.stream_position().is_ok_and(|position| position < log_length)
        {
            let output = take_text(&mut self.unsent);
            self.send(FromAgent::Status(ProcessStatus { exit: None, ..status }, output));
        }
        let output = take_text(&mut self.unsent);
        self.send(FromAgent::Status(status, output));
    }

    fn send(&self, message: FromAgent) {
        // If the harness is gone, the main thread ends the agent.
        let _ = self.outbox.send(message);
    }
}

/// Drains `bytes` as lossy UTF-8, but leaves an incomplete character at the end for the next call.
fn take_text(bytes: &mut Vec<u8>) -> String {
    let incomplete_bytes = bytes.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len());
    let complete: Vec<u8> = bytes.drain(..bytes.len() - incomplete_bytes).collect();
    String::from_utf8_lossy(&complete).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_character_that_is_written_in_two_parts_arrives_whole() {
        let (first, second) = "n1 → n2".as_bytes().split_at(4);
        let mut bytes = first.to_vec();
        assert_eq!(take_text(&mut bytes), "n1 ");
        bytes.extend(second);
        assert_eq!(take_text(&mut bytes), "→ n2");
        assert!(bytes.is_empty());
    }
}
