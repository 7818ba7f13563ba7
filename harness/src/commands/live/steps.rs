//! Translates the words of `schism ctl` into a step of a scenario. The cluster validates that step.

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools as _;
use plan::fault::selector::{NodeState, Selector};
use plan::registry;
use run::nemesis::control::ALL_FAULTS;
use serde_json::{Value, json};

/// Returns the step for a `call` to a cluster of these `nodes`.
pub(super) fn parse(call: &str, words: &[String], nodes: &[String]) -> Result<Value> {
    Ok(match (call, words) {
        ("heal", []) => json!({ "stop": ALL_FAULTS }),
        ("heal", [pattern]) => json!({ "stop": pattern }),
        ("heal", _) => bail!("`heal` takes one label, kind or node"),
        ("start", [fault]) if fault.contains(':') => json!({ "start": parse_yaml(fault)? }),
        ("start", _) => bail!(
            "`start` takes a fault in YAML, such as 'kill: {{ nodes: n1 }}'; `heal NODE` restarts a node"
        ),
        ("await", [event, rest @ ..]) => json!({ "await": parse_event(event, rest)? }),
        ("await", []) => bail!("`await` needs an event, such as new-leader or convergence"),
        ("pause-clients" | "resume-clients", _) => json!({ call: selectors(words) }),
        (kind, _) => json!({ "start": { kind: parse_fault(kind, words, nodes)? } }),
    })
}

fn parse_event(event: &str, words: &[String]) -> Result<Value> {
    if let (Some((name @ ("leader" | "new-leader"), role)), []) = (event.split_once(':'), words) {
        return Ok(json!({ format!("{name}-of"): role }));
    }
    let (mut keys, options) = match (event, words) {
        ("exit" | "log" | "file" | "operations", []) => {
            bail!("`await {event}` needs an argument; see `schism ctl --help`")
        }
        (_, []) => return parse_yaml(event),
        ("exit", _) => return Ok(json!({ event: selectors(words) })),
        ("log", [pattern, rest @ ..]) => (json!({ "pattern": pattern }), rest),
        ("file", [pattern, rest @ ..]) => (json!({ "pattern": parse_yaml(pattern)? }), rest),
        ("operations", [count, rest @ ..]) => (json!({ "count": parse_yaml(count)? }), rest),
        ("leader" | "new-leader", _) => {
            bail!("`await {event}` takes no arguments; for a role, write `{event}:ROLE`")
        }
        _ => bail!("`await {event}` takes no arguments"),
    };
    options.iter().try_for_each(|option| set_option(&mut keys, option))?;
    Ok(json!({ event: keys }))
}

fn parse_fault(kind: &str, words: &[String], nodes: &[String]) -> Result<Value> {
    let fault = registry::fault(kind).with_context(|| {
        format!(
            "`{kind}` is neither a call nor a fault; see `schism ctl --help` and `schism faults`"
        )
    })?;
    let (options, groups): (Vec<_>, Vec<_>) =
        words.iter().cloned().partition(|it| it.contains('='));
    let selected = selectors(&groups);
    let mut keys = json!({});
    let takes_groups = fault.has_option("groups") && !options.iter().any(|it| it == "clients=true");
    if groups.len() > 1 && takes_groups {
        keys["groups"] = json!(groups.chunks(1).map(selectors).collect_vec());
    } else if selected.len() > 1 && takes_groups {
        ensure!(
            selected.iter().all(|it| matches!(Selector::parse(it), Selector::Node(_))),
            "a group with selectors needs the other group too, as in `leader,follower others`"
        );
        let rest = nodes.iter().filter(|it| !selected.contains(&it.as_str())).collect_vec();
        ensure!(!rest.is_empty(), "this group has all nodes; separate groups with a space");
        keys["groups"] = json!([selected, rest]);
    } else if !selected.is_empty() {
        keys["nodes"] = json!(selected);
        // In a suite, a fault chooses one of its nodes. Here it affects all that the user names.
        if fault.chooses_one_node() && (selected.len() > 1 || is_plural(selected[0])) {
            keys["at-once"] = json!("all");
        }
    }
    options.iter().try_for_each(|option| set_option(&mut keys, option))?;
    Ok(keys)
}

fn selectors(words: &[String]) -> Vec<&str> {
    words.iter().flat_map(|it| it.split(',')).collect()
}

fn is_plural(selector: &str) -> bool {
    matches!(
        Selector::parse(selector),
        Selector::All
            | Selector::Role(_)
            | Selector::State(NodeState::Followers | NodeState::Others, _)
    )
}

/// Applies `KEY=VALUE`, where the key may be a path such as `how.delay`, and the value is YAML.
fn set_option(keys: &mut Value, option: &str) -> Result<()> {
    const DEPTH_MAX: usize = 8;
    let (path, value) =
        option.split_once('=').with_context(|| format!("`{option}` is not KEY=VALUE"))?;
    let mut place = keys;
    for key in path.splitn(DEPTH_MAX, '.') {
        ensure!(place.is_object() || place.is_null(), "`{path}` conflicts with another argument");
        place = &mut place[key];
    }
    *place = parse_yaml(value)?;
    Ok(())
}

fn parse_yaml(text: &str) -> Result<Value> {
    yaml::parse(text).with_context(|| format!("failed to parse `{text}` as YAML"))
}
