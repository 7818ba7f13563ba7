//! Prepares rustdoc JSON for `cargo semver-checks`, which ignores hidden items and re-exports from other crates.
//!
//! A document has its items in `index`, and in `paths` the definition path of each item that it refers to. Both
//! are keyed by ids that are valid only in that document. The merge gives each internal crate its own range of
//! ids, and then replaces each reference to another crate by the id of the definition with the same path.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::{Map, Value, json};

/// The number of ids for each crate. Ids have 32 bits.
const IDS_PER_CRATE: u64 = 1 << 24;

/// The `crate_id` of a document's own items.
const LOCAL: u64 = 0;

/// Returns the document of `krate` from `folder`, without `#[doc(hidden)]`, and with the items of each dependency
/// that has a document there and is not `released`.
pub(super) fn load(folder: &Path, krate: &str, released: &[&str]) -> Result<Value> {
    let file = |name: &str| folder.join(name).with_extension("json");
    let mut document = read(&file(krate))?;
    let names = table(&mut document, "external_crates")
        .values()
        .filter_map(|dependency| dependency["name"].as_str());
    let files =
        names.filter(|name| !released.contains(name)).map(file).filter(|path| path.exists());
    let internal = files.map(|path| read(&path)).collect::<Result<_>>()?;
    Ok(merge(document, internal))
}

fn read(path: &Path) -> Result<Value> {
    let bytes = fs::read(path).with_context(|| format!("failed to read {}", path.display()))?;
    serde_json::from_slice(&bytes).with_context(|| format!("failed to parse {}", path.display()))
}

fn table<'a>(document: &'a mut Value, name: &str) -> &'a mut Map<String, Value> {
    document[name].as_object_mut().unwrap_or_else(|| panic!("rustdoc JSON has the table `{name}`"))
}

fn parse_id(key: &str) -> u64 {
    key.parse().expect("the keys of rustdoc's tables are numbers")
}

fn merge(mut document: Value, internal: Vec<Value>) -> Value {
    for (number, other) in (1..).zip(internal) {
        append(&mut document, other, number * IDS_PER_CRATE);
    }
    let definitions = resolve_paths(table(&mut document, "paths"));
    let index = table(&mut document, "index");
    // Rustdoc includes copies of some foreign traits.
    index.retain(|id, _| !definitions.contains_key(&parse_id(id)));
    for item in index.values_mut() {
        renumber_item(item, &|id| definitions.get(&id).copied().unwrap_or(id));
        if let Some(attributes) = item["attrs"].as_array_mut() {
            attributes.retain(|attribute| attribute["other"] != "#[doc(hidden)]");
        }
    }
    link_impls(index);
    document
}

/// Adds the tables of `other` to `document`, with `offset` added to the ids of its items and dependencies.
fn append(document: &mut Value, mut other: Value, offset: u64) {
    let root = other["root"].to_string();
    other["index"][root]["inner"]["module"]["is_crate"] = false.into();
    table(&mut other, "index").values_mut().for_each(|item| renumber_item(item, &|id| id + offset));
    for name in ["index", "paths", "external_crates"] {
        for (id, mut entry) in std::mem::take(table(&mut other, name)) {
            if let Some(krate) = entry.get_mut("crate_id").filter(|krate| **krate != LOCAL) {
                renumber(krate, &|id| id + offset);
            }
            table(document, name).insert((parse_id(&id) + offset).to_string(), entry);
        }
    }
}

/// Removes the external paths that now have a local definition. Returns the id of that definition for each.
fn resolve_paths(paths: &mut Map<String, Value>) -> BTreeMap<u64, u64> {
    let name = |entry: &Value| format!("{} {}", entry["kind"], entry["path"]);
    let local = paths.iter().filter(|(_, entry)| entry["crate_id"] == LOCAL);
    let local: BTreeMap<_, _> = local.map(|(id, entry)| (name(entry), parse_id(id))).collect();
    let external = paths.iter().filter(|(_, entry)| entry["crate_id"] != LOCAL);
    let definitions: BTreeMap<_, _> = external
        .filter_map(|(id, entry)| Some((parse_id(id), *local.get(&name(entry))?)))
        .collect();
    paths.retain(|id, _| !definitions.contains_key(&parse_id(id)));
    definitions
}

fn renumber_item(item: &mut Value, new_id: &dyn Fn(u64) -> u64) {
    // Every number in these fields is an id: constants and discriminants are strings.
    for field in ["id", "visibility", "links", "inner"] {
        renumber(&mut item[field], new_id);
    }
}

fn renumber(value: &mut Value, new_id: &dyn Fn(u64) -> u64) {
    match value {
        Value::Number(id) => *value = json!(id.as_u64().map(new_id)),
        Value::Array(values) => values.iter_mut().for_each(|value| renumber(value, new_id)),
        Value::Object(fields) => fields.values_mut().for_each(|value| renumber(value, new_id)),
        _ => {}
    }
}

/// Lists each impl with its type and its trait, which may come from another crate than the impl.
fn link_impls(index: &mut Map<String, Value>) {
    let mut links = Vec::new();
    for item in index.values() {
        let block = &item["inner"]["impl"];
        if block.is_object() && block["blanket_impl"].is_null() {
            for owner in [&block["for"]["resolved_path"], &block["trait"]] {
                links.push((owner["id"].to_string(), item["id"].clone()));
            }
        }
    }
    for (owner, id) in links {
        let Some(owner) = index.get_mut(&owner) else { continue };
        for list in ["/struct/impls", "/enum/impls", "/union/impls", "/trait/implementations"] {
            if let Some(Value::Array(impls)) = owner["inner"].pointer_mut(list)
                && !impls.contains(&id)
            {
                impls.push(id.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_lead_to_the_items_of_an_internal_crate_and_none_is_hidden() {
        let path = |krate: u64, kind: &str| json!({ "crate_id": krate, "kind": kind, "path": ["inner", "disk"] });
        let released = json!({
            "index": {
                "1": { "id": 1, "inner": { "use": { "id": 7 } } },
                "2": { "id": 2, "inner": { "impl": { "for": { "resolved_path": { "id": 7 } } } } },
            },
            "paths": { "7": path(3, "struct") },
            "external_crates": {},
        });
        let internal = json!({
            "root": 0,
            "index": {
                "0": { "id": 0, "inner": { "module": { "items": [1] } } },
                "1": { "id": 1, "attrs": [{ "other": "#[doc(hidden)]" }, "non_exhaustive"], "inner": { "struct": { "impls": [5] } } },
            },
            "paths": { "1": path(LOCAL, "struct"), "2": path(LOCAL, "function") },
            "external_crates": {},
        });
        let index = &merge(released, vec![internal])["index"];
        let target = &index[index["1"]["inner"]["use"]["id"].to_string()];
        assert_eq!(target["inner"]["struct"]["impls"], json!([IDS_PER_CRATE + 5, 2]));
        assert_eq!(target["attrs"], json!(["non_exhaustive"]));
    }
}
