//! Says which parts of an operation are keys, which are opaque values, and which have a meaning.
//!
//! Only equality matters for an opaque value, so it can be renamed. In doubt, a value stays as it is.

use checker::{Anomaly, AnomalyKind, Finding, Function, Operation, Value};

/// The structure of an argument or a reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// An amount, offset, revision or token.
    Literal,
    Key,
    Opaque,
    /// Opaque values, whose order does not matter.
    Unordered,
    List(&'static Layout),
    /// Further items are literal. A scalar in its place is opaque.
    Tuple(&'static [Layout]),
    /// A list whose first item says what follows: a step of a transaction, or an entry of a map.
    Tagged,
}

impl Layout {
    pub(super) const STEPS: Layout = Layout::List(&Layout::Tagged);
    const RECORD: Layout = Layout::Tuple(&[Layout::Literal, Layout::Opaque]);
    const RECORDS: Layout = Layout::List(&Layout::RECORD);

    /// Returns the layouts of the items that follow `tag`.
    pub(super) fn after_tag(tag: &str) -> &'static [Layout] {
        match tag {
            "r" | "w" | "read" | "write" | "append" => &[Layout::Key, Layout::Opaque],
            "select" => &[Layout::Opaque, Layout::Key],
            "send" => &[Layout::Key, Layout::RECORD],
            "poll" => &[Layout::List(&Layout::Tuple(&[Layout::Key, Layout::RECORDS]))],
            "rebalance" | "keys" => &[Layout::Key],
            "owner" | "value" => &[Layout::Opaque],
            _ => &[],
        }
    }
}

/// What the operations of a counterexample work on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Datatype {
    /// Counters, banks, concatenated strings and custom models.
    Literal,
    Revisions,
    Lists,
    Transactions,
    Other,
}

impl Datatype {
    pub(super) fn of(finding: &Finding, anomaly: &Anomaly) -> Datatype {
        let has = |f: Function| anomaly.witness.iter().any(|it| it.f == f);
        let reads = || {
            anomaly
                .witness
                .iter()
                .filter(|it| matches!(it.f, Function::Read | Function::ReadReplica))
                .filter_map(Operation::reply)
        };
        let kind = anomaly.kind;
        let is_counter = matches!(
            kind,
            AnomalyKind::CounterAboveItsAdds
                | AnomalyKind::CounterBelowItsAdds
                | AnomalyKind::ImpossibleSum
        ) || (has(Function::Add) || finding.checker == "eventual")
            && reads().all(|it| matches!(it, Value::Int(_) | Value::Literal(_)));
        let is_string = (has(Function::Append) || kind == AnomalyKind::IncomparableReads)
            && reads().any(|it| matches!(it, Value::Text(_)));
        let is_list = has(Function::Append)
            || reads().any(|it| matches!(it, Value::Set(items) if !items.is_sorted()));
        match finding.checker.as_str() {
            "counter" | "bank" | "constant-sum" | "pipelines" => Datatype::Literal,
            _ if is_counter
                || is_string
                || finding.uses_custom_model()
                || kind == AnomalyKind::Custom =>
            {
                Datatype::Literal
            }
            "watch" => Datatype::Revisions,
            _ if !finding.levels.is_empty() => Datatype::Transactions,
            _ if is_list => Datatype::Lists,
            _ => Datatype::Other,
        }
    }

    /// Returns the layouts of the argument and of the reply.
    pub(super) fn layouts(self, operation: &Operation) -> [Layout; 2] {
        use Layout::{Key, Literal, Opaque, Tagged, Unordered};
        const FIELDS: Layout = Layout::Tuple(&[Tagged; 4]);
        let is_nested = matches!(&operation.argument, Value::List(items) if matches!(items.first(), Some(Value::List(_))));
        match (self, operation.f.name()) {
            (Datatype::Literal, _) => [Literal; 2],
            (Datatype::Revisions, "write" | "delete") | (_, "acquire" | "renew" | "release") => {
                [FIELDS, Literal]
            }
            (Datatype::Transactions, _) | (_, "send" | "poll") if is_nested => [Layout::STEPS; 2],
            (_, "txn") => [Layout::STEPS; 2],
            (_, "send") => [Opaque, Literal],
            (_, "poll" | "watch") => [Literal, Layout::RECORDS],
            (_, "read-at") => [Literal, Opaque],
            (_, "assign" | "subscribe") => [if is_nested { FIELDS } else { Key }; 2],
            (Datatype::Other, "read" | "read-replica" | "write" | "delete") => [Opaque, Unordered],
            _ if matches!(operation.f, Function::Other(_) | Function::Transfer) => [Literal; 2],
            _ => [Opaque; 2],
        }
    }
}
