//! Translates the arguments of `schism ctl` into a scenario step: the JSON form of one entry in a suite's scripted
//! fault sequence, such as `{"start": {"kill": {"nodes": ["n1"]}}}`. The running cluster validates the step.

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools as _;
use plan::fault::selector::{NodeState, Selector};
use plan::registry;
use run::nemesis::control::ALL_FAULTS;
use serde_json::{Value, json};

/// Returns the step for `schism ctl CALL ARGS…`. `call` is a verb such as `heal`, or a fault's name such as `kill`.
/// `nodes` are the names of all nodes in the cluster.
pub(super) fn parse(call: &str, args: &[String], nodes: &[String]) -> Result<Value> {
    Ok(match (call, args) {
        ("heal", []) => json!({ "stop": ALL_FAULTS }),
        ("heal", [pattern]) => json!({ "stop": pattern }),
        ("heal", _) => bail!("`heal` takes one label, kind or node"),
        ("start", [fault]) if fault.contains(':') => json!({ "start": parse_yaml(fault)? }),
        ("start", _) => bail!(
            "`start` takes a fault in YAML, such as 'kill: {{ nodes: n1 }}'; `heal NODE` restarts a node"
        ),
        ("await", [event, rest @ ..]) => json!({ "await": parse_event(event, rest)? }),
        ("await", []) => bail!("`await` needs an event, such as new-leader or convergence"),
        ("pause-clients" | "resume-clients", _) => json!({ call: selectors(args) }),
        (kind, _) => json!({ "start": { kind: parse_fault(kind, args, nodes)? } }),
    })
}

fn parse_event(event: &str, args: &[String]) -> Result<Value> {
    if let (Some((name @ ("leader" | "new-leader"), role)), []) = (event.split_once(':'), args) {
        return Ok(json!({ format!("{name}-of"): role }));
    }
    let (mut fields, options) = match (event, args) {
        ("exit" | "log" | "file" | "operations", []) => {
            bail!("`await {event}` needs an argument; see `schism ctl --help`")
        }
        (_, []) => return parse_yaml(event),
        ("exit", _) => return Ok(json!({ event: selectors(args) })),
        ("log", [pattern, rest @ ..]) => (json!({ "pattern": pattern }), rest),
        ("file", [pattern, rest @ ..]) => (json!({ "pattern": parse_yaml(pattern)? }), rest),
        ("operations", [count, rest @ ..]) => (json!({ "count": parse_yaml(count)? }), rest),
        ("leader" | "new-leader", _) => {
            bail!("`await {event}` takes no arguments; for a role, write `{event}:ROLE`")
        }
        _ => bail!("`await {event}` takes no arguments"),
    };
    options.iter().try_for_each(|option| set_option(&mut fields, option))?;
    Ok(json!({ event: fields }))
}

fn parse_fault(kind: &str, args: &[String], nodes: &[String]) -> Result<Value> {
    let hint = "see `schism ctl --help` and `schism faults`";
    let fault = registry::find_fault(kind)
        .with_context(|| format!("`{kind}` is neither a call nor a fault; {hint}"))?;
    // Each argument without `=` is a group of nodes. Given one group (`partition n1,n2`), the rest form the second.
    let (options, groups): (Vec<_>, Vec<_>) =
        args.iter().cloned().partition(|arg| arg.contains('='));
    let selected = selectors(&groups);
    let mut fields = json!({});
    // `clients=true` cuts nodes off from the clients instead of from each other, so it takes no groups.
    let takes_groups =
        fault.has_option("groups") && !options.iter().any(|option| option == "clients=true");
    if groups.len() > 1 && takes_groups {
        fields["groups"] = json!(groups.chunks(1).map(selectors).collect_vec());
    } else if selected.len() > 1 && takes_groups {
        ensure!(
            selected.iter().all(|name| matches!(Selector::parse(name), Selector::Node(_))),
            "a group with selectors needs the other group too, as in `leader,follower others`"
        );
        let rest = nodes.iter().filter(|node| !selected.contains(&node.as_str())).collect_vec();
        ensure!(!rest.is_empty(), "this group has all nodes; separate groups with a space");
        fields["groups"] = json!([selected, rest]);
    } else if !selected.is_empty() {
        fields["nodes"] = json!(selected);
        // By default the fault would pick only one of these nodes, but the user expects it to affect all of them.
        if fault.chooses_one_node() && (selected.len() > 1 || selects_many(selected[0])) {
            fields["at-once"] = json!("all");
        }
    }
    options.iter().try_for_each(|option| set_option(&mut fields, option))?;
    Ok(fields)
}

/// Splits the arguments at commas into *selectors*: node names, or words such as `leader` and `all`.
fn selectors(args: &[String]) -> Vec<&str> {
    args.iter().flat_map(|arg| arg.split(',')).collect()
}

fn selects_many(selector: &str) -> bool {
    matches!(
        Selector::parse(selector),
        Selector::All
            | Selector::Role(_)
            | Selector::State(NodeState::Followers | NodeState::Others, _)
    )
}

/// Applies `KEY=VALUE`, where the key may be a path such as `how.delay`, and the value is YAML.
fn set_option(fields: &mut Value, option: &str) -> Result<()> {
    const DEPTH_MAX: usize = 8;
    let (path, value) =
        option.split_once('=').with_context(|| format!("`{option}` is not KEY=VALUE"))?;
    let mut field = fields;
    for key in path.splitn(DEPTH_MAX, '.') {
        ensure!(field.is_object() || field.is_null(), "`{path}` conflicts with another argument");
        field = &mut field[key];
    }
    *field = parse_yaml(value)?;
    Ok(())
}

fn parse_yaml(text: &str) -> Result<Value> {
    yaml::parse(text).with_context(|| format!("failed to parse `{text}` as YAML"))
}
