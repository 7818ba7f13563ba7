//! The argument of a custom operation: JSON with placeholders, which are drawn for each invocation.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::Deserialize as _;
use serde_json::{Value as Json, json};

use crate::keys::ActiveKey;

pub(super) const PLACEHOLDERS: &str = "the placeholders $unique, { $between: [LOW, HIGH] } and { $one-of: [VALUE, ...] }, or $$ for a leading $";

pub(super) enum Argument {
    Constant(Json),
    /// A number that no other operation on the key has.
    Unique,
    Between(i64, i64),
    OneOf(Vec<Argument>),
    List(Vec<Argument>),
    Map(Vec<(String, Argument)>),
}

impl Argument {
    /// Returns `None` for an unknown or malformed placeholder.
    pub(super) fn parse(json: &Json) -> Option<Argument> {
        let all = |items: &[Json]| items.iter().map(Argument::parse).collect::<Option<_>>();
        let sole = |name| json.as_object().filter(|it| it.len() == 1)?.get(name);
        if let Some(range) = sole("$between") {
            let [low, high] = <[i64; 2]>::deserialize(range).ok()?;
            return (low <= high).then_some(Argument::Between(low, high));
        }
        if let Some(choices) = sole("$one-of") {
            return all(choices.as_array().filter(|it| !it.is_empty())?).map(Argument::OneOf);
        }
        Some(match json {
            Json::String(text) if text == "$unique" => Argument::Unique,
            Json::String(text) => Argument::Constant(unescape(text)?.into()),
            Json::Array(items) => Argument::List(all(items)?),
            Json::Object(entries) => {
                let entries =
                    entries.iter().map(|(name, it)| unescape(name).zip(Argument::parse(it)));
                Argument::Map(entries.collect::<Option<_>>()?)
            }
            other => Argument::Constant(other.clone()),
        })
    }

    pub(super) fn draw(&self, key: &mut ActiveKey, rng: &mut ChaCha8Rng) -> Json {
        match self {
            Argument::Constant(json) => json.clone(),
            Argument::Unique => key.next_value().into(),
            Argument::Between(low, high) => rng.random_range(*low..=*high).into(),
            Argument::OneOf(choices) => choices[rng.random_range(0..choices.len())].draw(key, rng),
            Argument::List(items) => items.iter().map(|it| it.draw(key, rng)).collect(),
            Argument::Map(entries) => {
                entries.iter().map(|(name, it)| (name, it.draw(key, rng))).collect()
            }
        }
    }

    /// Returns the drawn argument that became `parsed` when its maps were turned into lists of pairs.
    pub(super) fn restore(&self, parsed: &Json) -> Option<Json> {
        let list = |length| parsed.as_array().filter(|it| it.len() == length);
        match self {
            Argument::Constant(json) => (json == parsed).then(|| json.clone()),
            Argument::Unique | Argument::Between(..) => parsed.as_i64().map(Json::from),
            Argument::OneOf(choices) => choices.iter().find_map(|it| it.restore(parsed)),
            Argument::List(items) => items
                .iter()
                .zip(list(items.len())?)
                .map(|(it, parsed)| it.restore(parsed))
                .collect(),
            Argument::Map(entries) => {
                let pairs = list(entries.len())?;
                let value = |name| pairs.iter().find(|pair| pair[0] == json!(name))?.get(1);
                entries.iter().map(|(name, it)| Some((name, it.restore(value(name)?)?))).collect()
            }
        }
    }
}

/// Returns `None` for a single leading `$`, so that a misspelt placeholder is not sent as text.
fn unescape(text: &str) -> Option<String> {
    match text.strip_prefix('$') {
        Some(rest) => rest.starts_with('$').then(|| rest.to_owned()),
        None => Some(text.to_owned()),
    }
}
