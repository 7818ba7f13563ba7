//! The ring of a counterexample on the bundled store: which nodes acknowledged the write, and which answered the read.

use std::f64::consts::TAU;

use askama::Template;
use checker::{Anomaly, Function, Operation};

use crate::counterexample::witness::named;
use crate::events::{KeyPlacement, Responder, RunEvents};
use crate::text::{printable, quantity, wording};

/// Beyond this many nodes, the ring leaves out fallback replicas that took no part.
const NODES_MAX: usize = 8;

#[derive(Template)]
#[template(path = "quorums.html")]
pub(crate) struct Quorums {
    key: String,
    /// How far round the ring the key lies.
    position: String,
    replicas: String,
    nodes: Vec<RingNode>,
    is_complete: bool,
    /// An earlier write if it matters, the write, and the read.
    operations: Vec<Quorum>,
    conclusion: String,
}

struct RingNode {
    name: String,
    is_replica: bool,
    /// The CSS that places it on the circle.
    position: String,
}

/// The nodes whose replies one operation had when it was answered.
struct Quorum {
    /// `write` or `read`.
    class: &'static str,
    name: String,
    description: String,
    responders: Vec<Responder>,
}

impl Quorums {
    /// Shows the last read of the counterexample, and the last write that was acknowledged before it. Returns `None`
    /// unless there are both, with their traces.
    pub(crate) fn of(anomaly: &Anomaly, run: &RunEvents<'_>) -> Option<Quorums> {
        let mut operations = named(anomaly);
        operations.retain(|(_, it)| it.is_ok());
        let is_read = |it: &Operation| matches!(it.f, Function::Read | Function::ReadReplica);
        let &(read_name, read) =
            operations.iter().rfind(|(_, it)| is_read(it) || it.f == Function::Cas)?;
        let &(write_name, write) = operations
            .iter()
            .rfind(|(_, it)| !is_read(it) && it.key == read.key && it.precedes(read))?;
        let trace = run.request_trace(write)?;
        let answered = if read.is_coordinated() {
            run.request_trace(read)?.answered
        } else {
            vec![Responder { node: read.node.clone()?, fallback_for: None }]
        };
        if trace.acknowledged.is_empty() || answered.is_empty() {
            return None;
        }
        let mut quorums = vec![
            Quorum::new("write", write_name, write, "acknowledged", trace.acknowledged),
            Quorum::new("read", read_name, read, "answered", answered),
        ];
        let mut conclusion = overlap(&quorums[0], &quorums[1]);
        // Two writes without a common node can get versions in the wrong order, which explains a read that loses the
        // later one although it asked the right node.
        let earlier = operations
            .iter()
            .rfind(|(_, it)| it.is_overwrite() && it.key == write.key && it.precedes(write));
        if let Some(&(name, earlier)) = earlier
            && let Some(trace) = run.request_trace(earlier)
            && !trace.acknowledged.is_empty()
            && !trace.acknowledged.iter().any(|it| quorums[0].has(&it.node))
            && (!read.is_coordinated()
                || quorums[1].responders.iter().any(|it| quorums[0].has(&it.node)))
        {
            conclusion.push_str(" No node acknowledged both writes.");
            quorums
                .insert(0, Quorum::new("write", name, earlier, "acknowledged", trace.acknowledged));
        }
        let placement = trace.placement;
        let nodes = ring_nodes(&placement, &quorums);
        Some(Quorums {
            key: printable::name(read.key.as_ref()?),
            position: quantity::percent(Some(placement.position)),
            replicas: wording::enumerate(&placement.replicas),
            is_complete: nodes.len() >= placement.replicas.len() + placement.fallbacks.len(),
            nodes,
            conclusion,
            operations: quorums,
        })
    }
}

impl Quorum {
    fn new(
        class: &'static str,
        name: &str,
        operation: &Operation,
        verb: &str,
        responders: Vec<Responder>,
    ) -> Quorum {
        let description = format!(
            "“{}” was sent to {}, and {verb} by {}.",
            wording::operation(operation),
            operation.node.as_deref().unwrap_or("a node"),
            list_responders(&responders)
        );
        let name = if name.is_empty() { format!("the {class}") } else { name.to_owned() };
        Quorum { class, name, description, responders }
    }

    fn has(&self, node: &str) -> bool {
        self.responders.iter().any(|it| it.node == node)
    }
}

/// Lists nodes: `n1 and n4 (as a fallback for n2)`.
pub(crate) fn list_responders(responders: &[Responder]) -> String {
    let name = |it: &Responder| match &it.fallback_for {
        Some(replica) => format!("{} (as a fallback for {replica})", it.node),
        None => it.node.clone(),
    };
    wording::enumerate(&responders.iter().map(name).collect::<Vec<_>>())
}

fn overlap(write: &Quorum, read: &Quorum) -> String {
    let shared = write.responders.iter().filter(|it| read.has(&it.node));
    match &shared.map(|it| it.node.clone()).collect::<Vec<_>>()[..] {
        [] => format!("No node that acknowledged {} answered {}.", write.name, read.name),
        nodes => format!(
            "{} acknowledged {} and also answered {}.",
            wording::enumerate(nodes),
            write.name,
            read.name
        ),
    }
}

/// Spaces the nodes evenly, clockwise from the key at the top. Their real positions are many virtual nodes.
fn ring_nodes(placement: &KeyPlacement, quorums: &[Quorum]) -> Vec<RingNode> {
    let mut names: Vec<&String> = placement.replicas.iter().collect();
    let has_room = names.len() + placement.fallbacks.len() <= NODES_MAX;
    let took_part = |node: &str| quorums.iter().any(|it| it.has(node));
    names.extend(placement.fallbacks.iter().filter(|it| has_room || took_part(it)));
    // A membership change can put a node outside the placement that the write had.
    for responder in quorums.iter().flat_map(|it| &it.responders) {
        if !names.contains(&&responder.node) {
            names.push(&responder.node);
        }
    }
    let node = |(index, name): (usize, &&String)| {
        let (sin, cos) = (TAU * (index + 1) as f64 / (names.len() + 1) as f64).sin_cos();
        RingNode {
            name: (*name).clone(),
            is_replica: index < placement.replicas.len(),
            position: format!("left:{:.1}%;top:{:.1}%", 50.0 + 50.0 * sin, 50.0 - 50.0 * cos),
        }
    };
    names.iter().enumerate().map(node).collect()
}
