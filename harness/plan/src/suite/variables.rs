//! The variables of a suite, which are replaced before it is parsed. Plans therefore contain only their values.
//!
//! A reference is `{{name}}`, or `{{name|quote}}` for one word of a shell. References are replaced within parsed
//! YAML values, so a value cannot change the document's structure, and a comment is no use of a variable.
//!
//! A template whose expressions use only variables is rendered here, so it works in any value. One that also needs
//! a node's values is left to the target, and begins with a `set` statement for each variable that it uses.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use minijinja::Environment;
use regex_lite::{Captures, Regex};
use serde::Deserialize;

use super::template_engine::{environment, is_beyond_limits, render};
use super::{SuiteError, ValidationError, steps};

/// Values by the names of their variables.
pub(crate) type Values = BTreeMap<String, String>;

/// The names that the templates of every target define.
pub(crate) const TEMPLATE_NAMES: &[&str] = &[
    "ip", "port", "node", "number", "home", "data", "program", "members", "spares", "role",
    "roles", "clients", "exec",
];

/// What a template would not take as plain text.
const MARKUP: [&str; 4] = ["{{", "{%", "{#", "\0"];

/// Bounds the memory that the references in one YAML value can take.
const VALUE_BYTES_MAX: usize = 1024;

#[derive(Deserialize)]
struct Defaults {
    #[serde(default)]
    variables: Values,
}

/// Returns the variables of the suite `text`, with their default values.
pub(crate) fn defaults(file: &str, text: &str) -> Result<Values, SuiteError> {
    let defaults = yaml::parse::<Defaults>(text);
    defaults.map(|it| it.variables).map_err(|error| SuiteError::syntax(file, text, &error))
}

/// Returns the suite `text` with its references replaced. `overrides` take precedence over its defaults.
pub(super) fn expand(file: &str, text: &str, overrides: &Values) -> Result<String, SuiteError> {
    if overrides.is_empty() && !text.contains("variables") {
        return Ok(text.to_owned());
    }
    let syntax = |error| SuiteError::syntax(file, text, &error);
    let mut values = defaults(file, text)?;
    values.extend(overrides.clone());
    for (name, value) in &values {
        validate(name, value).map_err(|it| SuiteError::meaning(file, text, it))?;
    }
    let reference = Regex::new(r"\{\{ *(\w+) *(\| *quote *)?\}\}").expect("the pattern is valid");
    let definition = Regex::new(r"\{%[-+]?\s*(?:for|set|with)\s+\(?(\w+(?:\s*,\s*\w+)*)")
        .expect("the pattern is valid");
    let mut unused: BTreeSet<&str> = values.keys().map(String::as_str).collect();
    let environment = environment();
    let mut failure = None;
    let expanded = yaml::replace_values(text, &mut |section, scalar| {
        let is_setting = !["suite", "about", "variables"].contains(&section);
        let mut added_bytes = 0;
        let definitions = definition.captures_iter(scalar).filter_map(|it| it.get(1));
        let local_names: BTreeSet<&str> =
            definitions.flat_map(|it| it.as_str().split(',')).map(str::trim).collect();
        let replaced = reference.replace_all(scalar, |found: &Captures<'_>| {
            // A text beyond the limit is refused, so it need not grow further.
            let value = values.get(&found[1]).filter(|_| added_bytes <= yaml::BYTES_MAX);
            let Some(value) = value else { return found[0].to_owned() };
            added_bytes += value.len();
            if local_names.contains(&found[1]) {
                let message = "a template defines this name too; rename one of the two";
                failure = Some(ValidationError::at(steps!["variables", &found[1]], message));
            }
            if is_setting {
                unused.remove(&found[1]);
            }
            match found.get(2) {
                Some(_) => shlex::try_quote(value).expect("a valid value has no NUL").into_owned(),
                None => value.clone(),
            }
        });
        let is_expanded = is_setting && failure.is_none();
        let template = is_expanded.then(|| Template::parse(&environment, &replaced, &values));
        if let Some(template) = template.flatten() {
            for name in template.variables.keys() {
                unused.remove(*name);
            }
            let bound = template.bind(&values);
            failure = bound.as_ref().err().map(|it| ValidationError::at(steps![section], it));
            return bound.ok().as_deref().map(to_scalar);
        }
        (replaced != scalar).then(|| to_scalar(&replaced))
    });
    let expanded = expanded.map_err(syntax)?;
    if let Some(mistake) = failure {
        return Err(SuiteError::meaning(file, text, mistake));
    }
    let Some(&name) = unused.first() else { return Ok(expanded) };
    let mistake = ValidationError::at(steps!["variables", name], "the suite does not use this variable").help(format!(
        "write \"{{{{{name}}}}}\", with the quotes, in a value; comments, keys, `suite`, `about` and templates with a syntax error do not count"
    ));
    Err(SuiteError::meaning(file, text, mistake))
}

/// A value of the suite with expressions that use variables.
struct Template<'a> {
    compiled: minijinja::Template<'a, 'a>,
    /// Numbers and Booleans have these types, so that `r + w > n` and `{% if hints %}` mean what they say.
    variables: BTreeMap<&'a str, serde_json::Value>,
    needs_node: bool,
}

impl<'a> Template<'a> {
    fn parse(engine: &'a Environment<'a>, text: &'a str, values: &'a Values) -> Option<Self> {
        let compiled = engine.template_from_str(text).ok()?;
        let names = compiled.undeclared_variables(false);
        let used = names.iter().filter_map(|name| values.get_key_value(name));
        let variables: BTreeMap<_, _> = used.map(|(name, it)| (&**name, typed(it))).collect();
        let needs_node = names.len() > variables.len();
        (!variables.is_empty()).then_some(Template { compiled, variables, needs_node })
    }

    /// Returns a text that no longer depends on the variables. The target reports any other mistake than a limit.
    fn bind(&self, values: &Values) -> Result<String, String> {
        if let Some(name) = self.variables.keys().find(|it| is_ambiguous(&values[**it])) {
            return Err(format!(
                "an expression would take {} as text. Spell it as in 0.5, 7 or true, or write \
                 \"{{{{{name}}}}}\" with the quotes for its text",
                values[*name]
            ));
        }
        let rendered = match render(&self.compiled, minijinja::value::Serde(&self.variables)) {
            Err(error) if is_beyond_limits(&error) => {
                return Err(format!("a template failed: {error}"));
            }
            result => result.ok(),
        };
        let is_final = |it: &String| !self.needs_node && !MARKUP.iter().any(|m| it.contains(m));
        Ok(rendered.filter(is_final).unwrap_or_else(|| {
            let set = |(name, value)| format!("{{% set {name} = {value} %}}");
            self.variables.iter().map(set).join("") + self.compiled.source()
        }))
    }
}

/// Whether `text` looks like a number or a Boolean, but has a spelling that stays text, such as `0.50` or `False`.
fn is_ambiguous(text: &str) -> bool {
    let is_number = text.parse::<f64>().is_ok() && text.contains(|it: char| it.is_ascii_digit());
    typed(text).is_string() && (is_number || text.to_lowercase().parse::<bool>().is_ok())
}

/// Returns `text` as a number or a Boolean if it is spelled like one. `1.10` and `007` stay text.
fn typed(text: &str) -> serde_json::Value {
    let value = text.parse::<serde_json::Value>().ok();
    let value = value.filter(|it| it.is_number() || it.is_boolean());
    value.filter(|it| it.to_string().as_str() == text).unwrap_or_else(|| text.into())
}

fn validate(name: &str, value: &str) -> Result<(), ValidationError> {
    let is_identifier = name.starts_with(|it: char| it.is_ascii_alphabetic())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    let message = if !is_identifier {
        "a name is a letter, followed by letters, digits or `_`".to_owned()
    } else if TEMPLATE_NAMES.contains(&name) || ["entrypoint", "subject"].contains(&name) {
        "the templates of targets define this name; choose another".to_owned()
    } else if let Some(markup) = MARKUP.into_iter().find(|it| value.contains(it)) {
        format!("a value is plain text, and cannot contain {markup:?}")
    } else if value.len() > VALUE_BYTES_MAX {
        format!("a value has at most {VALUE_BYTES_MAX} bytes")
    } else {
        return Ok(());
    };
    Err(ValidationError::at(steps!["variables", name], message))
}

/// Returns `text` as a YAML scalar on one line. Numbers and Booleans get no quotes, so that they fit keys of these
/// types.
fn to_scalar(text: &str) -> String {
    if !typed(text).is_string() {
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
    fn expressions_see_variables_with_their_types_beside_the_values_of_a_node() {
        for (expression, value, expected) in [
            (r#"{% if mode == "batch" %}a{% else %}b{% endif %}"#, "batch", "a"),
            (r#"{% if mode == "batch" %}a{% else %}b{% endif %}"#, "periodic", "b"),
            ("{% if mode %}a{% else %}b{% endif %}", "false", "b"),
            ("{{ mode + size > 4 and 'a' }}", "2", "a"),
            ("{{ mode|default(1)|upper }}", "é\"%}\\x", "É\"%}\\X"),
            ("{{ (mode * 2)|quote }}", "2", "4"),
            ("{% raw %}{{ x }}{% endraw %}{{ mode * 2 }}", "2", "{{ x }}4"),
        ] {
            for node in ["", "{{ip}}"] {
                let text = SUITE.replace("{{ip}} ", node).replace("{{ mode }}", expression);
                let values = [("mode".to_owned(), value.to_owned())].into();
                let suite = Suite::parse_with("s.yaml", &text, &values).unwrap();
                let file = &suite.cluster.own_target().files["conf"];
                let file = environment().render_str(file, minijinja::context! { ip => "" });
                assert_eq!(file.unwrap().lines().next().unwrap(), format!("mode = {expected}"));
            }
        }
    }

    #[test]
    fn a_value_that_only_looks_like_a_number_or_a_boolean_is_refused_in_an_expression() {
        for value in ["0.50", "007", "1e3", "False"] {
            let values = [("mode".to_owned(), value.to_owned())].into();
            let parse = |it| Suite::parse_with("s.yaml", &SUITE.replace("{{ mode }}", it), &values);
            let error = parse("{% if mode > 0.9 %}a{% endif %}").unwrap_err().to_string();
            assert!(error.contains("as text"), "{error}");
            parse(r#"{% if "{{mode}}" == "007" %}a{% endif %}"#).unwrap();
        }
    }

    #[test]
    fn a_reference_that_could_mean_a_name_of_the_template_is_refused() {
        for template in
            ["{% for i, mode in x %}{{ mode }}{% endfor %}", "{%- set mode = 2 %}{{mode}}"]
        {
            let error = Suite::parse("s.yaml", &SUITE.replace("{{ mode }}", template)).unwrap_err();
            assert!(error.to_string().contains("rename one"), "{error}");
        }
    }

    #[test]
    fn an_expression_works_outside_of_templates_and_counts_as_a_use() {
        let text = SUITE.replace("{{size}}", "{{ size * 2 - 1 }}");
        let suite = Suite::parse("s.yaml", &text).unwrap();
        assert_eq!((suite.cluster.nodes, suite.phases.warm_up.as_secs()), (5, 5));
    }

    #[test]
    fn a_template_that_would_exhaust_time_or_memory_is_refused() {
        let loops = "{% for i in range(9999) %}{% for j in range(9999) %}{% endfor %}{% endfor %}";
        for (template, reason) in [
            (format!("{{{{ size * 2 }}}}{loops}"), "fuel"),
            (loops.to_owned(), "fuel"),
            ("{{ 'x' * size * 2000000 }}".repeat(5), "16 MiB"),
        ] {
            let error =
                Suite::parse("s.yaml", &SUITE.replace("{{ mode }}", &template)).unwrap_err();
            assert!(error.to_string().contains(reason), "{error}");
        }
    }

    #[test]
    fn an_error_after_a_replaced_block_keeps_its_line() {
        let text = SUITE.replace("clients: 2", "clients: many");
        assert_eq!(Suite::parse("s.yaml", &text).unwrap_err().line(), 15);
    }
}
