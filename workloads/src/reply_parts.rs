//! Separates what indeterminate updates have added to a reply from the rest of it.
//!
//! Such an update may take effect at any time, so replicas get time to agree on it after it was first seen. They
//! get none for the rest.

use checker::Value;

use crate::generator::Invocation;

/// What a reply to a final transaction shows of one object, such as a list.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ReplyPart {
    /// Its value without the indeterminate updates. `None`: one of them has replaced that.
    pub rest: Option<Value>,
    /// The effects of the indeterminate updates that it shows.
    pub indeterminate: Vec<Value>,
    /// Whether each effect is that of one update, and no other update can hide it.
    pub is_itemized: bool,
}

/// Splits the reply to a final transaction. Replies to the same one have their parts in the same order.
pub type SplitReply = Box<dyn Fn(&Invocation, &Value) -> Vec<ReplyPart> + Send + Sync>;

impl ReplyPart {
    /// Returns a part that shows no indeterminate update.
    pub fn certain(value: Value) -> ReplyPart {
        ReplyPart::itemized(value, Vec::new())
    }

    /// Returns a part that shows exactly these updates, each of which has added a number.
    pub fn itemized(rest: Value, added: Vec<i64>) -> ReplyPart {
        let indeterminate = added.into_iter().map(Value::Int).collect();
        ReplyPart { rest: Some(rest), indeterminate, is_itemized: true }
    }

    /// Returns a part that may be due to an indeterminate update as a whole.
    pub fn replaced(value: Value) -> ReplyPart {
        ReplyPart { rest: None, indeterminate: vec![value], is_itemized: false }
    }

    /// Splits the replies of a workload that does not know the effects of its updates.
    pub fn opaque() -> SplitReply {
        Box::new(|_, reply| vec![ReplyPart::replaced(reply.clone())])
    }
}
