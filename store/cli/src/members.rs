//! `schism store members` and the commands that change the membership of a running cluster.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use clap::{Args, Subcommand};
use itertools::Itertools as _;
use resp::connection::Connection;
use resp::{Endpoint, Reply};
use store::cluster::map::{ClusterMap, KeyspaceChange};
use tokio::time::sleep;

use crate::Failure;
use crate::access::ServerArguments;
use crate::host::host;

/// Timeout for the answer to a change. The members must agree, and may first have to read a whole keyspace.
const CHANGE_TIMEOUT: Duration = Duration::from_mins(5);
/// Timeout for any other answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);
/// Interval at which the members that a change waits for are named.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// A command stops waiting once its member has not answered for this long.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_mins(1);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Subcommand)]
pub(crate) enum MembershipCommand {
    /// List the members with their weights, health and the peers that mark them down
    Members(ServerArguments),
    /// Decommission a live node: its keys move to the others, then it exits
    Leave {
        #[command(flatten)]
        server: ServerArguments,
        /// Name of the node to decommission; ADDRESS should be that of another member
        #[arg(value_name = "NODE")]
        node: String,
        #[command(flatten)]
        wait: WaitOption,
    },
    /// Remove a dead node: the others re-replicate its keys
    Remove {
        #[command(flatten)]
        server: ServerArguments,
        /// Name of the dead member
        #[arg(value_name = "NODE")]
        node: String,
        /// Remove it even if it may hold the only copies of acknowledged writes
        #[arg(long)]
        accept_loss: bool,
        #[command(flatten)]
        wait: WaitOption,
    },
    /// Change a member's relative share of the keys
    Weight {
        #[command(flatten)]
        server: ServerArguments,
        /// Name of the member
        #[arg(value_name = "NODE")]
        node: String,
        /// New weight: its relative share of the keys; 0 for none
        #[arg(value_name = "WEIGHT")]
        weight: u32,
        #[command(flatten)]
        wait: WaitOption,
    },
    /// Cancel the change in progress
    Cancel {
        #[command(flatten)]
        server: ServerArguments,
        #[command(flatten)]
        wait: WaitOption,
    },
}

#[derive(Debug, Args)]
pub(crate) struct WaitOption {
    /// Return once the change has started, without waiting for it to complete
    #[arg(long)]
    pub(crate) no_wait: bool,
}

pub(crate) fn run_command(command: &MembershipCommand) -> Result<u8, Failure> {
    match command {
        MembershipCommand::Members(server) => run(async { list(&server.endpoint()?).await }),
        MembershipCommand::Leave { server, node, wait } => change(server, &["LEAVE", node], wait),
        MembershipCommand::Remove { server, node, accept_loss, wait } => {
            let mut request = vec!["REMOVE", node];
            request.extend(accept_loss.then_some("ACCEPT-LOSS"));
            change(server, &request, wait)
        }
        MembershipCommand::Weight { server, node, weight, wait } => {
            change(server, &["WEIGHT", node, &weight.to_string()], wait)
        }
        MembershipCommand::Cancel { server, wait } => change(server, &["CANCEL"], wait),
    }
}

/// Lists the members of the cluster, and their health as the contacted member sees it.
async fn list(server: &Endpoint) -> Result<String> {
    let rows = send_request(server, &["KV.MEMBERS"]).await?;
    let map = fetch_map(server).await?;
    Ok(host().align_columns(&table(&rows)?) + &describe_change(&map) + &awaited_members(&rows))
}

/// Runs `work` on a new runtime, and prints the text that it returns.
pub(crate) fn run(work: impl Future<Output = Result<String>>) -> Result<u8, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let text = runtime.map_err(Failure::harness)?.block_on(work).map_err(Failure::harness)?;
    host().print(&text)?;
    Ok(0)
}

fn change(server: &ServerArguments, request: &[&str], wait: &WaitOption) -> Result<u8, Failure> {
    run(async { request_change(&server.endpoint()?, request, wait).await })
}

/// Sends `KV.CHANGE`, and returns the text to print at the end.
pub(crate) async fn request_change(
    server: &Endpoint,
    request: &[&str],
    wait: &WaitOption,
) -> Result<String> {
    // Fails soon if the member does not answer at all.
    send_request(server, &["PING"]).await?;
    send_request(server, &[&["KV.CHANGE"], request].concat()).await?;
    if wait.no_wait {
        return Ok(describe_change(&fetch_map(server).await?));
    }
    // The removal of a joiner cancels its join.
    await_completion(server, matches!(request[0], "CANCEL" | "REMOVE")).await
}

/// Waits for the end of the change, and prints each step.
async fn await_completion(server: &Endpoint, expects_cancel: bool) -> Result<String> {
    let start = Instant::now();
    let (mut last_reply, mut last_report) = (start, start);
    let (mut last_state, mut last_awaited) = (String::new(), String::new());
    loop {
        sleep(POLL_INTERVAL).await;
        let map = match fetch_map(server).await {
            Ok(map) => map,
            // The contacted member may be paused or restarted meanwhile.
            Err(_) if last_reply.elapsed() < UNREACHABLE_TIMEOUT => continue,
            Err(error) => bail!(
                "{error:#}; the change continues: ask another member with `schism store members`"
            ),
        };
        last_reply = Instant::now();
        if map.is_complete() && has_settled(server).await.unwrap_or(false) {
            let seconds = start.elapsed().as_secs_f64();
            return Ok(format!("complete after {seconds:.1} s, epoch {}\n", map.epoch));
        }
        if !expects_cancel && map.change.as_ref().is_some_and(|change| change.cancelled) {
            bail!("the change was cancelled");
        }
        print_if_new(describe_change(&map), &mut last_state);
        if last_report.elapsed() > REPORT_INTERVAL
            && let Ok(rows) = send_request(server, &["KV.MEMBERS"]).await
        {
            last_report = Instant::now();
            print_if_new(awaited_members(&rows), &mut last_awaited);
        }
    }
}

fn print_if_new(progress: String, last: &mut String) {
    if progress != *last {
        // An error is ignored, because progress is optional.
        let _ = write!(std::io::stderr().lock(), "{progress}");
        *last = progress;
    }
}

/// One line for each member that the cluster waits for.
fn awaited_members(rows: &Reply) -> String {
    let Reply::Array(rows) = rows else { return String::new() };
    let lines = rows.iter().filter_map(fields).filter_map(|member| {
        let (node, reason) = (text(member.get("node")?), text(member.get("awaited")?));
        (!reason.is_empty()).then(|| format!("waiting for {node}, which {reason}\n"))
    });
    lines.collect()
}

/// Whether the contacted member knows that all members have what they need for the next change.
async fn has_settled(server: &Endpoint) -> Result<bool> {
    let info = info(server).await?;
    let is_zero = |name: &str| info.lines().any(|line| line == format!("{name}:0"));
    Ok(is_zero("catching_up") && is_zero("misplaced_records"))
}

pub(crate) async fn info(server: &Endpoint) -> Result<String> {
    Ok(text(&send_request(server, &["INFO"]).await?))
}

/// Sends `request` on a new connection. An error reply is an error, and every error names `server`.
pub(crate) async fn send_request(server: &Endpoint, request: &[&str]) -> Result<Reply> {
    let timeout = if request[0] == "KV.CHANGE" { CHANGE_TIMEOUT } else { REQUEST_TIMEOUT };
    let connection = Connection::open_to(server, timeout).await;
    let mut connection = connection.with_context(|| format!("failed to reach {server}"))?;
    connection.request(request).await.map_err(|error| {
        let message = error.to_string();
        anyhow!("{server}: {}", message.strip_prefix("ERR ").unwrap_or(&message))
    })
}

async fn fetch_map(server: &Endpoint) -> Result<ClusterMap> {
    let Reply::Bulk(text) = send_request(server, &["KV.MAP"]).await? else {
        bail!("KV.MAP did not return a string")
    };
    yaml::parse(&text).context("KV.MAP did not return a map")
}

/// Describes the step of a membership change that is under way, in one line.
fn describe_change(map: &ClusterMap) -> String {
    let Some(change) = &map.change else {
        let dead = map.dead.iter().map(|node| format!("{node} was declared dead")).join(", ");
        return if dead.is_empty() { dead } else { format!("epoch {}: {dead}\n", map.epoch) };
    };
    let (from, to) = (&change.from, &change.to);
    let joins = to.keys().filter(|node| !from.contains_key(*node)).map(|it| format!("{it} joins"));
    let leaves = from.keys().filter(|node| !to.contains_key(*node)).map(|node| {
        let is_dead = map.dead.contains(node);
        format!("{node} {}", if is_dead { "is removed" } else { "leaves" })
    });
    let weights = to.iter().filter_map(|(node, weight)| {
        let before = from.get(node).filter(|before| *before != weight)?;
        Some(format!("{node} goes from weight {before} to {weight}"))
    });
    let keyspaces = change.keyspaces.iter().flat_map(|KeyspaceChange { from, to, .. }| {
        from.changed(to).into_iter().map(|name| match to.get(&name) {
            Some(settings) => format!("keyspace `{name}` becomes {settings}"),
            None => format!("keyspace `{name}` is dropped"),
        })
    });
    let pending = map.pending.keys().map(|node| format!("{node} joins next"));
    let changes: Vec<String> =
        joins.chain(leaves).chain(weights).chain(keyspaces).chain(pending).collect();
    let cancelled = match (change.cancelled, changes.is_empty()) {
        (true, true) => "cancelled, and the old settings apply",
        (true, false) => "cancelled, so ",
        (false, _) => "",
    };
    format!("epoch {}: {cancelled}{}, phase `{}`\n", map.epoch, changes.join(", "), change.phase)
}

fn fields(row: &Reply) -> Option<BTreeMap<String, &Reply>> {
    let name = |reply: &Reply| matches!(reply, Reply::Bulk(_)).then(|| text(reply));
    match row {
        Reply::Map(pairs) => pairs.iter().map(|(it, value)| Some((name(it)?, value))).collect(),
        Reply::Array(flat) => {
            flat.as_chunks().0.iter().map(|[key, value]| Some((name(key)?, value))).collect()
        }
        _ => None,
    }
}

fn text(reply: &Reply) -> String {
    match reply {
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        other => format!("{other:?}"),
    }
}

fn table(rows: &Reply) -> Result<Vec<Vec<String>>> {
    let Reply::Array(rows) = rows else { bail!("KV.MEMBERS did not return a list") };
    let names = ["node", "clients", "nodes", "site", "weight", "keys", "health", "marked down by"];
    let mut lines = vec![names.map(str::to_owned).to_vec()];
    for row in rows {
        let fields = fields(row).context("KV.MEMBERS has an entry without names")?;
        let field = |name: &str| fields.get(name).map_or_else(String::new, |reply| text(reply));
        let share: f64 = field("share").parse().unwrap_or_default();
        let suspected_by = match fields.get("suspected-by") {
            Some(Reply::Array(observers)) => observers.iter().map(describe_observer).join(", "),
            _ => String::new(),
        };
        lines.push(vec![
            field("node"),
            field("client"),
            field("peer"),
            site(&field("datacentre"), &field("rack")),
            field("weight"),
            format!("{:.1} %", share * 100.0),
            field("health"),
            suspected_by,
        ]);
    }
    let site = names.iter().position(|name| *name == "site").expect("it is a column");
    if lines[1..].iter().all(|line| line[site].is_empty()) {
        lines[0][site].clear();
    }
    Ok(lines)
}

/// The data centre and the rack of a member: `east/r1`.
fn site(datacentre: &str, rack: &str) -> String {
    if rack.is_empty() { datacentre.to_owned() } else { format!("{datacentre}/{rack}") }
}

/// Describes a member that marks another down, and for how long it has.
fn describe_observer(reply: &Reply) -> String {
    match reply {
        Reply::Array(pair) if pair.len() == 2 => {
            format!("{} for {} s", text(&pair[0]), text(&pair[1]))
        }
        other => text(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_a_table_in_either_version_of_the_protocol() {
        let pairs = || {
            let suspected_by = Reply::Array(vec![Reply::bulk("n2"), Reply::bulk("3.1")]);
            let bulk = |name, value| (Reply::bulk(name), Reply::bulk(value));
            let suspected = (Reply::bulk("suspected-by"), Reply::Array(vec![suspected_by]));
            vec![bulk("node", "n1"), bulk("share", "0.25"), bulk("health", "down"), suspected]
        };
        let flat = pairs().into_iter().flat_map(|(name, value)| [name, value]).collect();
        let shown = |row| {
            let lines = table(&Reply::Array(vec![row])).expect("a table");
            lines.iter().map(|cells| cells.join(" ") + "\n").collect::<String>()
        };
        let table = shown(Reply::Map(pairs()));
        assert_eq!(table, shown(Reply::Array(flat)));
        let row = table.lines().nth(1).expect("one member");
        assert_eq!(
            row.split_whitespace().collect::<Vec<_>>().join(" "),
            "n1 25.0 % down n2 for 3.1 s"
        );
        assert!(!table.contains("site"), "no member has a named site: {table}");
        let mut pairs = pairs();
        pairs.push((Reply::bulk("datacentre"), Reply::bulk("east")));
        let table = shown(Reply::Map(pairs));
        assert!(table.contains("site") && table.contains("east"), "{table}");
    }
}
