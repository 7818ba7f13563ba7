//! `schism ctl`: sends one request, such as injecting or healing a fault, to a cluster that `schism up` has started.

use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use batch::executor::LOG_INTERVAL;
use clap::Args;
use plan::words::duration_or_seconds;
use run::nemesis::control::{ControlAnswer, ControlRequest, StepRequest};
use run::pipeline::format_error_chain;
use run::progress::status_line;
use serde_json::json;
use store_cli::{Failure, bail_usage};

use super::client::{ClusterOption, ControlClient};
use super::steps;
use crate::output::{ResultFormat, print_stdout};

const AFTER_HELP: &str = "\
Calls:
  status                    Nodes, leaders and active faults
  show KEY                  The replicas of a key in the bundled store
  partition GROUP...        Partition groups from each other, or one from the rest
  FAULT [NODES] [KEY=VALUE] Inject a fault of `schism faults` until it is healed
  start YAML                Inject a fault, written as in a scenario
  heal [LABEL|KIND|NODE]    Heal faults, by default all, and wait for their nodes
  await EVENT               leader[:ROLE], new-leader[:ROLE], recovery, convergence,
                            exit NODES, log REGEX, operations COUNT, or file PATTERN
  pause-clients NODES       Pause the workload's clients; resume-clients undoes it

Examples:
  schism ctl partition n1,n2 n3,n4,n5
  schism ctl kill leader && schism ctl await new-leader
  schism ctl impair n1 how.delay=50ms lasting=10s

Exit codes: 0 done, 1 timed out or failed, 254 refused, 255 the cluster has stopped.";

/// Arguments of `schism ctl`
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP, arg_required_else_help = true)]
pub(crate) struct CtlArguments {
    /// A call from the list below, or the name of a fault
    call: String,
    /// Its nodes, separated by commas, and its options as KEY=VALUE
    arguments: Vec<String>,
    #[command(flatten)]
    cluster: ClusterOption,
    /// How long the call may wait for a leader, a recovery or an event
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = duration_or_seconds)]
    timeout: Duration,
    /// Do not wait for restarted nodes, admin commands and membership changes
    #[arg(long)]
    no_wait: bool,
    /// What to print: text (default) or json
    #[arg(long, value_enum, value_name = "FORMAT", hide_possible_values = true)]
    output: Option<ResultFormat>,
    /// Short for --output json
    #[arg(long, conflicts_with = "output")]
    json: bool,
}

pub(crate) fn ctl(arguments: &CtlArguments) -> Result<u8, Failure> {
    let result = with_progress(|| send_request(arguments));
    let is_json = arguments.json || arguments.output.unwrap_or_default() != ResultFormat::Text;
    match &result {
        Ok(answer) if is_json => print_stdout(&answer.json.to_string())?,
        Ok(answer) if !answer.text.is_empty() => print_stdout(&answer.text)?,
        Err(failure) if is_json => {
            print_stdout(&json!({ "error": format_error_chain(&failure.error) }).to_string())?;
        }
        _ => {}
    }
    result.map(|_| 0)
}

fn send_request(arguments: &CtlArguments) -> Result<ControlAnswer, Failure> {
    let client = arguments.cluster.find_cluster().map_err(Failure::usage)?;
    let request = match (arguments.call.as_str(), &arguments.arguments[..]) {
        ("status", []) => ControlRequest::Status,
        ("status", _) => bail_usage!("`status` takes no arguments"),
        ("show", [key]) => ControlRequest::Show { key: key.clone() },
        ("show", _) => bail_usage!("`show` takes one key"),
        (call, operands) => ControlRequest::Step(StepRequest {
            step: steps::parse(call, operands, &node_names(&client)?).map_err(Failure::usage)?,
            timeout: arguments.timeout,
            waits: !arguments.no_wait,
        }),
    };
    client.receive(&client.send(&request)?)
}

fn node_names(client: &ControlClient) -> Result<Vec<String>, Failure> {
    let connection_info = client.receive_attachment(&client.send(&ControlRequest::Attach)?)?;
    Ok(connection_info.nodes.into_iter().map(|(name, _)| name).collect())
}

/// Runs `work` while another thread shows the elapsed time. That thread ends when `work` returns and drops the sender.
fn with_progress<T>(work: impl FnOnce() -> T) -> T {
    let start = Instant::now();
    std::thread::scope(|scope| {
        let (_sender, finished) = channel::<()>();
        scope.spawn(move || {
            while finished.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                let status = || format!("waiting for the cluster: {} s", start.elapsed().as_secs());
                status_line::update(LOG_INTERVAL, status);
            }
            status_line::clear();
        });
        work()
    })
}
