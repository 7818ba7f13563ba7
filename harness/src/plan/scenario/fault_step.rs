//! A fault in a scenario. It becomes an ordinary fault once its nodes are known.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Bindings, Selection};
use crate::faults::registry;
use crate::plan::fault::{FaultSpec, Tag};
use crate::plan::suite::Suite;

/// The duration for which a fault without `lasting` is drawn. It really lasts until it is stopped.
const NOMINAL_DURATION: &str = "2m";

type Keys = BTreeMap<String, Value>;

/// One kind of fault with its keys, but without a start time. `as` gives it a label, and `optional: true`
/// lets it take effect in only one round.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub(crate) struct FaultStep(BTreeMap<String, Keys>);

impl FaultStep {
    pub(crate) fn kind(&self) -> &str {
        self.0.keys().next().map_or("", String::as_str)
    }

    /// Returns the name by which a later step stops the fault.
    pub(crate) fn label(&self) -> &str {
        self.get("as").and_then(Value::as_str).unwrap_or(self.kind())
    }

    pub(crate) fn is_optional(&self) -> bool {
        self.get("optional") == Some(&Value::Bool(true))
    }

    pub(crate) fn has_duration(&self) -> bool {
        self.get("lasting").is_some()
    }

    pub(crate) fn has(&self, tag: Tag) -> bool {
        registry::named(self.kind()).is_some_and(|it| it.tags.contains(&tag))
    }

    fn get(&self, key: &str) -> Option<&Value> {
        self.0.values().next()?.get(key)
    }

    pub(super) fn selections(&self) -> Vec<Selection> {
        let mut faults = self.0.clone();
        faults
            .values_mut()
            .flat_map(node_lists)
            .filter_map(|it| Selection::deserialize(&*it).ok())
            .collect()
    }

    /// Returns the validated entry of a suite that this step stands for.
    pub(crate) fn bind(&self, bindings: &Bindings, suite: &Suite) -> Result<FaultSpec, String> {
        let only = self.0.values().next().filter(|_| self.0.len() == 1);
        let mut keys = only.ok_or("must have exactly one fault")?.clone();
        if let Some(key) =
            ["every", "at", "after-operations"].into_iter().find(|it| keys.contains_key(*it))
        {
            return Err(format!("a step has no `{key}`: it begins after the previous step"));
        }
        if keys.remove("as").is_some_and(|it| !it.is_string())
            || keys.remove("optional").is_some_and(|it| !it.is_boolean())
        {
            return Err("`as` takes a name, and `optional` takes true or false".to_owned());
        }
        keys.insert("at".to_owned(), json!("0s"));
        keys.entry("lasting".to_owned()).or_insert(json!(NOMINAL_DURATION));
        for list in node_lists(&mut keys) {
            let selection = Selection::deserialize(&*list).map_err(|it| it.to_string())?;
            *list = json!(bindings.select(&selection, suite)?);
        }
        let spec =
            FaultSpec::deserialize(json!({ self.kind(): keys })).map_err(|it| it.to_string())?;
        // The plan must know these in advance, to draw other faults and to protect a majority of the disks.
        if matches!(spec, FaultSpec::Scenario(_))
            || spec.has(Tag::ChangesPlacement)
            || spec.has(Tag::KeepsCorruption)
        {
            return Err(format!("`{}` cannot be a step", self.kind()));
        }
        let mut unlimited = suite.clone();
        unlimited.phases.faults = Duration::MAX / 2;
        spec.validate(&unlimited, &[])
            .map_err(|it| it.to_string().trim_start_matches(": ").to_owned())?;
        Ok(spec)
    }
}

fn node_lists(keys: &mut Keys) -> impl Iterator<Item = &mut Value> {
    keys.iter_mut().flat_map(|(key, value)| match (key.as_str(), value) {
        ("groups", Value::Array(groups)) => &mut groups[..],
        ("nodes" | "peers", list) => std::slice::from_mut(list),
        _ => &mut [],
    })
}
