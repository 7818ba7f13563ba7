//! The dependencies between transactions, and the part of them that one isolation level respects.
//!
//! Two relations would need quadratically many edges, and pass through *junctions* instead: nodes
//! that are no transactions. A chain of junctions stands for moments in real time. A single one
//! joins many readers of a version to many later writers.
//!
//! A level holds only if its [`View`] of the graph has no cycle:
//!
//! | isolation | edges besides the order of clients |
//! |---|---|
//! | read uncommitted | `ww` |
//! | read committed, and those that `schedule::visibility` decides | `ww`, `wr` |
//! | cursor stability | also `rw` from a reader that writes the same key |
//! | prefix, snapshot isolation | all, between two vertices a transaction: its start and its commit |
//! | serializable | all |
//!
//! Under snapshot isolation, `rw` leads from a start to a commit, and every other edge from a commit to
//! a start. So exactly the cycles without two `rw` in a row remain. Under prefix, `ww` leads from a
//! commit to a commit, because writers of one key may overlap.
//!
//! Source: Cerone and Gotsman, "Analysing Snapshot Isolation", 2016, theorem 9.

use hashbrown::HashMap;

use super::table::{Table, Txn};
use crate::finding::DependencyKind;
use crate::level::{ClientOrder, Isolation, Level};

/// A transaction or a junction. Junctions are numbered after the transactions.
pub(super) type Node = u32;

/// A node, or in a split view also a commit. Commits are numbered after the nodes.
pub(super) type Vertex = u32;

/// An edge, as its target stores it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: Node,
    pub(super) kind: DependencyKind,
    /// The order of clients that the store must respect for the edge to exist.
    pub(super) order: ClientOrder,
    /// Whether the reader of an `rw` edge also writes the key, or the later writer of a `ww` edge reads it
    /// back and so sees the earlier write. For real time, whether the edge leads to no read-only transaction.
    pub(super) is_update: bool,
}

impl Edge {
    pub(super) fn new(from: Node, kind: DependencyKind, order: ClientOrder) -> Edge {
        Edge { from, kind, order, is_update: false }
    }
}

/// An edge with its target.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) to: Node,
    pub(super) edge: Edge,
}

/// An `rw` edge from each of `readers` to each of `writers`.
pub(super) struct Fan {
    pub(super) readers: Vec<Txn>,
    pub(super) writers: Vec<Txn>,
    pub(super) order: ClientOrder,
}

/// For each node, the edges that lead to it.
pub(super) struct Graph {
    transactions: u32,
    /// The edges of a node are `edges[starts[node]..starts[node + 1]]`.
    starts: Vec<u32>,
    edges: Vec<Edge>,
}

/// Collects the edges that are not inferred from single pairs of versions.
struct Builder {
    nodes: u32,
    links: Vec<Link>,
}

impl Builder {
    fn junction(&mut self) -> Node {
        self.nodes += 1;
        self.nodes - 1
    }

    fn add_fan(&mut self, fan: &Fan) {
        let junction = self.junction();
        let (kind, order) = (DependencyKind::ReadWrite, fan.order);
        let link = |from, to| Link { to, edge: Edge::new(from, kind, order) };
        self.links.extend(fan.readers.iter().map(|reader| link(*reader, junction)));
        self.links.extend(fan.writers.iter().map(|writer| link(junction, *writer)));
    }

    fn add_processes(&mut self, table: &Table<'_>) {
        let (kind, order) = (DependencyKind::Process, ClientOrder::Process);
        let mut last = HashMap::new();
        for to in (0..table.len()).filter(|txn| !table.has_failed(*txn)) {
            let from = last.insert(table.entry(to).process, to);
            self.links.extend(from.map(|from| Link { to, edge: Edge::new(from, kind, order) }));
        }
    }

    /// Adds a junction for each run of acknowledgements that an invocation follows.
    fn add_real_time(&mut self, table: &Table<'_>) {
        let (kind, order) = (DependencyKind::RealTime, ClientOrder::RealTime);
        let mut writes = vec![false; table.len() as usize];
        for write in table.keys.iter().flat_map(|key| &key.accesses).filter(|it| it.is_write()) {
            writes[write.txn as usize] = true;
        }
        let link = |from, to: Node| {
            let is_update = *writes.get(to as usize).unwrap_or(&true);
            Link { to, edge: Edge { from, kind, order, is_update } }
        };
        let ends = (0..table.len()).filter_map(|txn| Some((table.entry(txn).returned()?, txn)));
        let mut ends: Vec<(u32, Txn)> = ends.collect();
        ends.sort_unstable();
        let (mut ends, mut now) = (&ends[..], None);
        for txn in (0..table.len()).filter(|txn| !table.has_failed(*txn)) {
            let invoked = table.entry(txn).invoked;
            let (ended, later) =
                ends.split_at(ends.iter().take_while(|end| end.0 < invoked).count());
            if !ended.is_empty() {
                let junction = self.junction();
                self.links.extend(ended.iter().map(|(_, from)| link(*from, junction)));
                self.links.extend(now.replace(junction).map(|before| link(before, junction)));
            }
            self.links.extend(now.map(|now| link(now, txn)));
            ends = later;
        }
    }
}

impl Graph {
    /// Builds the graph of `links` and `fans`, with the orders of the clients of `table`.
    pub(super) fn of(table: &Table<'_>, mut links: Vec<Vec<Link>>, fans: &[Fan]) -> Graph {
        let mut builder = Builder { nodes: table.len(), links: Vec::new() };
        for fan in fans {
            builder.add_fan(fan);
        }
        builder.add_processes(table);
        if table.has_real_time() {
            builder.add_real_time(table);
        }
        links.push(builder.links);
        // A counting sort by target. Filling each range from its end leaves its start behind.
        let count: usize = links.iter().map(Vec::len).sum();
        assert!(u32::try_from(count).is_ok(), "{count} edges must be fewer than 2^32");
        let (mut starts, mut total) = (vec![0_u32; builder.nodes as usize + 1], 0);
        for link in links.iter().flatten() {
            starts[link.to as usize] += 1;
        }
        for start in &mut starts {
            total += *start;
            *start = total;
        }
        let unset = Edge::new(0, DependencyKind::WriteWrite, ClientOrder::Any);
        let mut edges = vec![unset; count];
        for link in links.iter().flatten().rev() {
            starts[link.to as usize] -= 1;
            edges[starts[link.to as usize] as usize] = link.edge;
        }
        Graph { transactions: table.len(), starts, edges }
    }

    pub(super) fn nodes(&self) -> u32 {
        self.starts.len() as u32 - 1
    }

    pub(super) fn is_transaction(&self, node: Node) -> bool {
        node < self.transactions
    }

    fn edges_to(&self, node: Node) -> &[Edge] {
        &self.edges[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    /// Returns the transactions whose acknowledgements directly precede `junction` in real time.
    pub(super) fn acknowledged_before(&self, junction: Node) -> impl Iterator<Item = Txn> {
        let edges = self.edges_to(junction).iter().filter(|it| it.kind == DependencyKind::RealTime);
        edges.map(|edge| edge.from).filter(|from| self.is_transaction(*from))
    }

    /// Returns the part of the graph that `level` respects.
    pub(super) fn view(&self, level: Level) -> View<'_> {
        View { graph: self, level, has_fresh_writers: false }
    }
}

/// The part of a graph that one level respects.
#[derive(Clone, Copy)]
pub(super) struct View<'g> {
    pub(super) graph: &'g Graph,
    pub(super) level: Level,
    /// Whether transactions that write also respect real time, although the level does not require it.
    pub(super) has_fresh_writers: bool,
}

impl<'g> View<'g> {
    /// Whether a transaction has one vertex for its start, which is its node, and one for its commit.
    fn is_split(self) -> bool {
        matches!(self.level.isolation, Isolation::Prefix | Isolation::Snapshot)
    }

    /// Returns the number of vertices.
    pub(super) fn len(self) -> u32 {
        self.graph.nodes() + if self.is_split() { self.graph.transactions } else { 0 }
    }

    /// Returns the vertex at which the writes of `node` become visible.
    pub(super) fn commit(self, node: Node) -> Vertex {
        let is_apart = self.is_split() && self.graph.is_transaction(node);
        if is_apart { node + self.graph.nodes() } else { node }
    }

    /// Returns the vertex of `txn` that follows the commits of earlier writers of its keys.
    pub(super) fn overwrite(self, txn: Txn) -> Vertex {
        if self.level.isolation == Isolation::Prefix { self.commit(txn) } else { txn }
    }

    pub(super) fn node(self, vertex: Vertex) -> Node {
        vertex.checked_sub(self.graph.nodes()).unwrap_or(vertex)
    }

    /// Extends `walk` by `edge`, which leads to `vertex`. The edges around a junction become one.
    pub(super) fn follow(self, walk: &mut Vec<Link>, edge: Option<Edge>, vertex: Vertex) {
        let to = self.node(vertex);
        match (edge, walk.last_mut()) {
            (Some(edge), Some(last)) if !self.graph.is_transaction(edge.from) => last.to = to,
            (Some(edge), _) => walk.push(Link { to, edge }),
            (None, _) => {}
        }
    }

    fn respects(self, edge: Edge) -> bool {
        let is_assumed =
            self.has_fresh_writers && edge.kind == DependencyKind::RealTime && edge.is_update;
        (edge.order <= self.level.order || is_assumed)
            && match (edge.kind, self.level.isolation) {
                (DependencyKind::WriteRead, Isolation::ReadUncommitted) => false,
                (DependencyKind::ReadWrite, Isolation::CursorStability) => edge.is_update,
                (DependencyKind::ReadWrite, other) => {
                    other == Isolation::Serializable || self.is_split()
                }
                _ => true,
            }
    }

    /// Returns the nodes that directly precede `node` in the order of clients.
    pub(super) fn client_predecessors(self, node: Node) -> impl Iterator<Item = Node> + use<'g> {
        let edges = self.graph.edges_to(node).iter();
        edges
            .filter(move |it| it.order != ClientOrder::Any && self.respects(**it))
            .map(|it| it.from)
    }

    /// Returns the vertices that directly precede `vertex`, each with its edge. The start of a
    /// transaction precedes its commit without one.
    pub(super) fn predecessors(
        self,
        vertex: Vertex,
    ) -> impl Iterator<Item = (Vertex, Option<Edge>)> + use<'g> {
        let node = self.node(vertex);
        let is_split = self.is_split();
        let edges = self.graph.edges_to(node).iter().filter_map(move |edge| {
            let (from, to) = match edge.kind {
                _ if !is_split => (edge.from, node),
                DependencyKind::ReadWrite => (edge.from, self.commit(node)),
                DependencyKind::WriteWrite if !edge.is_update => {
                    (self.commit(edge.from), self.overwrite(node))
                }
                _ => (self.commit(edge.from), node),
            };
            (to == vertex && self.respects(*edge)).then_some((from, Some(*edge)))
        });
        (node != vertex).then_some((node, None)).into_iter().chain(edges)
    }
}

/// Returns the components with several vertices among the nodes that `includes` accepts, each sorted.
/// `roots` must contain a transaction of each.
///
/// The search follows edges backwards, from the earliest transaction on. In a valid history nearly all
/// predecessors are then finished already, so the stack stays short.
pub(super) fn cyclic_components(
    view: View<'_>,
    roots: impl Iterator<Item = Node>,
    includes: impl Fn(Node) -> bool,
) -> Vec<Vec<Vertex>> {
    crate::algorithms::components::cyclic_components(view.len() as usize, roots, |vertex| {
        view.predecessors(vertex).filter_map(|(next, _)| includes(view.node(next)).then_some(next))
    })
}
