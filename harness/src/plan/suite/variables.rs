//! The variables of a suite, which are replaced before it is parsed. Plans therefore contain only their values.
//!
//! A reference is `{{name}}`, or `{{name|quote}}` for one word of a shell. References are replaced within parsed
//! YAML values, so a value cannot change the document's structure, and a comment is no use of a variable. Other
//! expressions in braces are left to the templates of targets.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Captures, Regex};
use serde::Deserialize;

use super::{Mistake, SuiteError, steps};

/// Values by the names of their variables.
pub(crate) type Values = BTreeMap<String, String>;

/// The names that the templates of every target define.
pub(crate) const TEMPLATE_NAMES: &[&str] = &[
    "ip", "port", "node", "number", "home", "data", "program", "members", "spares", "role",
    "roles", "clients", "exec",
];

/// Bounds the memory that the references in one YAML value can take.
const VALUE_BYTES_MAX: usize = 1024;

#[derive(Deserialize)]
struct Defaults {
    #[serde(default)]
    variables: Values,
}

/// Returns the suite `text` with its references replaced. `overrides` take precedence over its defaults.
pub(super) fn expand(file: &str, text: &str, overrides: &Values) -> Result<String, SuiteError> {
    if overrides.is_empty() && !text.contains("variables") {
        return Ok(text.to_owned());
    }
    let syntax = |error| SuiteError::syntax(file, text, &error);
    let mut values = yaml::parse::<Defaults>(text).map_err(syntax)?.variables;
    values.extend(overrides.clone());
    for (name, value) in &values {
        validate(name, value).map_err(|it| SuiteError::meaning(file, text, it))?;
    }
    let reference = Regex::new(r"\{\{ *(\w+) *(\| *quote *)?\}\}").expect("the pattern is valid");
    let mut unused: BTreeSet<&str> = values.keys().map(String::as_str).collect();
    let mut misused = None;
    let expanded = yaml::replace_values(text, &mut |section, scalar| {
        let is_setting = !["suite", "about", "variables"].contains(&section);
        let replaced = reference.replace_all(scalar, |found: &Captures<'_>| {
            let Some(value) = values.get(&found[1]) else { return found[0].to_owned() };
            if is_setting {
                unused.remove(&found[1]);
            }
            match found.get(2) {
                Some(_) => shlex::try_quote(value).expect("a valid value has no NUL").into_owned(),
                None => value.clone(),
            }
        });
        if is_setting && misused.is_none() {
            misused = find_in_expression(&replaced, &values);
        }
        (replaced != scalar).then(|| to_scalar(&replaced))
    });
    let expanded = expanded.map_err(syntax)?;
    if let Some(name) = misused {
        let mistake = Mistake::at(
            steps!["variables", name],
            "a template expression cannot use this variable",
        )
        .help(format!("only {{{{{name}}}}} and {{{{{name}|quote}}}} are replaced"));
        return Err(SuiteError::meaning(file, text, mistake));
    }
    let Some(&name) = unused.first() else { return Ok(expanded) };
    let mistake = Mistake::at(steps!["variables", name], "the suite does not use this variable").help(format!(
        "write \"{{{{{name}}}}}\", with the quotes, in a value; comments, keys, `suite` and `about` do not count"
    ));
    Err(SuiteError::meaning(file, text, mistake))
}

/// Returns a variable that `text` uses as a template. It is undefined there, so `{{r|default(2)}}` would
/// silently ignore its value.
fn find_in_expression<'v>(text: &str, values: &'v Values) -> Option<&'v str> {
    let environment = minijinja::Environment::new();
    let names = environment.template_from_str(text).ok()?.undeclared_variables(false);
    values.keys().map(String::as_str).find(|name| names.contains(*name))
}

fn validate(name: &str, value: &str) -> Result<(), Mistake> {
    let is_identifier = name.starts_with(|it: char| it.is_ascii_alphabetic())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let message = if !is_identifier {
        "a name is a letter, followed by letters, digits or `_`".to_owned()
    } else if TEMPLATE_NAMES.contains(&name) || ["entrypoint", "subject"].contains(&name) {
        "the templates of targets define this name; choose another".to_owned()
    } else if let Some(markup) = ["{{", "{%", "{#", "\0"].into_iter().find(|it| value.contains(it))
    {
        format!("a value is plain text, and cannot contain {markup:?}")
    } else if value.len() > VALUE_BYTES_MAX {
        format!("a value has at most {VALUE_BYTES_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(Mistake::at(steps!["variables", name], message))
}

/// Returns `text` as a YAML scalar on one line. Numbers and Booleans get no quotes, so that they fit keys of these
/// types. Spellings such as `1.10` and `007` are quoted, because a parser could normalize them.
fn to_scalar(text: &str) -> String {
    let canonical = text.parse::<serde_json::Number>().map(|number| number.to_string());
    if canonical.is_ok_and(|it| it == text) || text.parse::<bool>().is_ok() {
        return text.to_owned();
    }
    let escaped = text.chars().map(|it| match it {
        '"' | '\\' | '\n' => it.escape_default().to_string(),
        ' '..='~' => it.to_string(),
        _ => format!("\\U{:08x}", u32::from(it)),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::super::Suite;
    use super::*;
    use crate::plan::Plan;

    const SUITE: &str = r#"suite: varied # é {{commented}}
about: Only {{described}} here.
variables: { size: 3, mode: 1.10 }
cluster:
  nodes: "{{size}}"
  target:
    files:
      conf: |
        mode = {{ mode }}
        # {{ip}} {{mode|quote}}

    environment: { "{{key}}": x, MODE: &mode "{{mode}}" }
    start: [server, *mode]
    client: { command: [client, '{{mode}}'] }
workloads: [{ workload: { register: {} }, clients: 2 }]
phases: { warm-up: "{{size}}s", faults: 1s, recovery: 0s, quiesce: 9s }
"#;

    fn parse(name: &str, value: &str) -> Result<Suite, SuiteError> {
        Suite::parse_with("s.yaml", SUITE, &[(name.to_owned(), value.to_owned())].into())
    }

    #[test]
    fn a_value_reaches_files_commands_and_the_client_as_the_same_text() {
        let values = [
            "2",
            "1.10",
            "007",
            "true",
            "null",
            "",
            "a, b]",
            "\"x': {y} #",
            "*mode",
            "a\nb: \\é\u{85}",
        ];
        for value in values {
            let target =
                serde_json::to_value(parse("mode", value).unwrap().cluster.target).unwrap();
            let quoted = shlex::try_quote(value).unwrap();
            assert_eq!(target["files"]["conf"], format!("mode = {value}\n# {{{{ip}}}} {quoted}\n"));
            assert_eq!(target["environment"]["MODE"], value);
            assert_eq!(target["start"], serde_json::json!(["server", value]));
            assert_eq!(target["client"]["command"], serde_json::json!(["client", value]));
        }
    }

    #[test]
    fn defaults_apply_and_a_plan_needs_no_variables() {
        let suite = Suite::parse("s.yaml", &SUITE.replace('\n', "\r\n")).unwrap();
        assert_eq!(suite, parse("mode", "1.10").unwrap());
        assert_eq!((suite.cluster.nodes, suite.phases.warm_up.as_secs()), (3, 3));
        let plan = Plan::resolve(parse("size", "5").unwrap(), 1);
        assert_eq!(plan.suite.cluster.nodes, 5);
        assert_eq!(Plan::parse("plan.yaml", &serde_yaml::to_string(&plan).unwrap()).unwrap(), plan);
    }

    #[test]
    fn unused_reserved_and_malformed_variables_are_refused() {
        for (name, value, reason) in [
            ("absent", "1", "does not use"),
            ("commented", "1", "does not use"),
            ("described", "1", "does not use"),
            ("key", "1", "does not use"),
            ("ip", "1", "choose another"),
            ("read-quorum", "1", "a name is"),
            ("mode", "{{ip}}", "plain text"),
            ("size", "3, spares: 1", "expected a whole number"),
        ] {
            let error = parse(name, value).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }

    #[test]
    fn a_template_cannot_silently_ignore_a_variable() {
        for expression in ["{{ mode|default(1) }}", "{% if mode is defined %}x{% endif %}"] {
            let error =
                Suite::parse("s.yaml", &SUITE.replace("{{ mode }}", expression)).unwrap_err();
            assert!(error.to_string().contains("cannot use this variable"), "{error}");
        }
    }

    #[test]
    fn an_error_after_a_replaced_block_keeps_its_line() {
        let text = SUITE.replace("clients: 2", "clients: many");
        assert_eq!(Suite::parse("s.yaml", &text).unwrap_err().line(), 15);
    }
}
