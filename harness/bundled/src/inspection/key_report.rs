//! Formats every node's copy of one key, as text and as JSON. `|` separates concurrent values, and `@n1:1` is the
//! version of the write that stored a value. A fallback node holds a *hint*: a write for a replica that was down.
//!
//! ```text
//! n1  replica   "milk" @n1:1 | "eggs" @n3:1  clock {n1:1 n3:1}
//! n4  fallback  hint for n2: "eggs" @n3:1  clock {n3:1}
//! ```

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use itertools::Itertools as _;
use logs::escape::escape_except;
use plan::targets::inspection::KeyReport;
use serde_json::{Map, json};
use store::replication::inspection::{Counters, KeyPlacement, KeyState, RecordState};

pub(super) struct NodeReply {
    pub(super) node: String,
    pub(super) state: Result<KeyState>,
}

/// Builds the report. Nodes may disagree on which replicas hold the key, so the header shows the first answer.
pub(super) fn build(key: &str, replies: &[NodeReply]) -> Result<KeyReport> {
    let states: Vec<&KeyState> =
        replies.iter().filter_map(|reply| reply.state.as_ref().ok()).collect();
    let Some(KeyState { placement, .. }) = states.first().copied() else {
        let error =
            |reply: &NodeReply| Some(format!("{}: {:#}", reply.node, reply.state.as_ref().err()?));
        bail!("no node answers ({})", replies.iter().filter_map(error).join("; "));
    };
    let KeyPlacement { keyspace, settings, position, replicas, fallbacks, .. } = placement;
    let percent = position * 100.0;
    let then = if fallbacks.is_empty() { "" } else { ", then " };
    let mut lines = vec![
        format!("{key} is at {percent:.1} % of the ring, in keyspace {keyspace} {settings}"),
        format!("preference list: {}{then}{}", replicas.join(" "), fallbacks.join(" ")),
    ];
    let actors = Actors::from_states(&states);
    let width = replies.iter().map(|reply| reply.node.len()).max().unwrap_or(0);
    let rank = |node: &str| replicas.iter().chain(fallbacks).position(|name| name == node);
    let mut nodes = Map::new();
    let in_ring_order =
        replies.iter().sorted_by_key(|reply| rank(&reply.node).unwrap_or(usize::MAX));
    for NodeReply { node, state } in in_ring_order {
        let role = match rank(node) {
            Some(rank) if rank < replicas.len() => "replica",
            Some(_) => "fallback",
            None => "other",
        };
        let (mut json, rows) = match state {
            Ok(state) => (json!(state), actors.rows(state, placement)),
            Err(error) => {
                (json!({ "error": format!("{error:#}") }), vec![format!("no answer: {error:#}")])
            }
        };
        lines.extend(rows.iter().map(|row| format!("{node:width$}  {role:8}  {row}")));
        json["role"] = role.into();
        nodes.insert(node.clone(), json);
    }
    Ok(KeyReport {
        text: lines.iter().map(|line| escape_except(line, /* kept */ &[])).join("\n"),
        json: json!({ "key": key, "placement": placement, "nodes": nodes }),
    })
}

/// All *actors* in the vector clocks. An actor is a writer, named `NODE/EPOCH`. Epochs are long numbers, so the report
/// abbreviates the actors of node n1 as `n1`, `n1#2`, and so on.
struct Actors<'a>(BTreeSet<&'a str>);

impl<'a> Actors<'a> {
    fn from_states(states: &[&'a KeyState]) -> Actors<'a> {
        let records =
            states.iter().flat_map(|&state| state.record.iter().chain(state.hints.values()));
        Actors(records.flat_map(|record| record.clock.keys()).map(String::as_str).collect())
    }

    fn name(&self, actor: &str) -> String {
        let node = actor.split('/').next().unwrap_or(actor);
        let mut for_node = self.0.iter().filter(|known| known.split('/').next() == Some(node));
        match for_node.position(|known| *known == actor) {
            None | Some(0) => node.to_owned(),
            Some(index) => format!("{node}#{}", index + 1),
        }
    }

    fn format_counters(&self, counters: &Counters, separator: &str) -> String {
        let describe = |(actor, counter): (&String, _)| format!("{}:{counter}", self.name(actor));
        counters.iter().map(describe).join(separator)
    }

    fn render(&self, record: &RecordState) -> String {
        let quote = |text: &String| format!("\"{}\"", text.replace('"', "\\\""));
        let mut values = record.values.iter().map(|sibling| {
            let value = sibling.value.as_ref().map_or_else(|| "tombstone".to_owned(), quote);
            format!("{value} @{}", self.format_counters(&sibling.written, ","))
        });
        let values =
            if record.values.is_empty() { "no value".to_owned() } else { values.join(" | ") };
        if record.clock.is_empty() {
            return values;
        }
        format!("{values}  clock {{{}}}", self.format_counters(&record.clock, " "))
    }

    fn rows(&self, state: &KeyState, header_placement: &KeyPlacement) -> Vec<String> {
        let mut rows: Vec<String> = state.record.iter().map(|record| self.render(record)).collect();
        for (owner, hint) in &state.hints {
            rows.push(format!("hint for {owner}: {}", self.render(hint)));
        }
        if rows.is_empty() {
            rows.push("nothing".to_owned());
        }
        if state.catching_up {
            rows[0] += " (catching up)"; // The node must still fetch data from other replicas.
        }
        if state.placement.replicas != header_placement.replicas {
            rows.push(format!("places the key on {}", state.placement.replicas.join(" ")));
        }
        rows
    }
}
