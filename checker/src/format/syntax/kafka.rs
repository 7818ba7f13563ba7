//! Moves two fields of Jepsen's Kafka events into their values, where checkers and exports keep them.
//!
//! ```text
//! :value [1 2], :seek-to-beginning? true            {:keys [1 2], :seek-to-beginning? true}
//! :value [[:poll …]], :rebalance-log [{:keys [1]}]   [[:poll …] [:rebalance [1]]]
//! ```
//!
//! A field with an unexpected type is moved too, and the checker then refuses the operation.

use super::form::Form;

/// The fields that say how an operation moved its consumer.
#[derive(Default)]
pub(crate) struct ConsumerFields<'t> {
    pub(crate) seek_to_beginning: Form<'t>,
    pub(crate) rebalance_log: Form<'t>,
}

impl<'t> ConsumerFields<'t> {
    /// Returns the `value` of an operation `f` with these fields in it.
    pub(super) fn merge_into(self, f: Option<&str>, value: Form<'t>) -> Form<'t> {
        let keyword = |name: &'static str| Form::Keyword(name.into());
        match (f, value) {
            (Some("assign" | "subscribe"), keys) if self.seek_to_beginning != Form::Nil => {
                let seek = (keyword(":seek-to-beginning?"), self.seek_to_beginning);
                Form::Map(vec![(keyword(":keys"), keys), seek])
            }
            (Some("send" | "poll" | "txn"), Form::List(mut steps)) => {
                let keys = rebalanced_keys(&self.rebalance_log);
                if keys.as_ref().is_none_or(|keys| !keys.is_empty()) {
                    let unknown = || Form::Text(self.rebalance_log.to_string().into());
                    steps.push(Form::List(vec![
                        keyword(":rebalance"),
                        keys.map_or_else(unknown, Form::List),
                    ]));
                }
                Form::List(steps)
            }
            (_, value) => value,
        }
    }
}

fn rebalanced_keys<'t>(log: &Form<'t>) -> Option<Vec<Form<'t>>> {
    let mut keys = Vec::new();
    for rebalance in members(log)? {
        let Form::Map(fields) = rebalance else { return None };
        let (_, list) = fields.iter().find(|(name, _)| name.name() == Some("keys"))?;
        keys.extend_from_slice(members(list)?);
    }
    Some(keys)
}

fn members<'a, 't>(list: &'a Form<'t>) -> Option<&'a [Form<'t>]> {
    match list {
        Form::Nil => Some(&[]),
        Form::List(members) | Form::Set(members) => Some(members),
        _ => None,
    }
}
