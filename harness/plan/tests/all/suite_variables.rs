//! Tests how a suite's variables are expanded, and which names, values and templates are refused.

use plan::Plan;
use plan::suite::template_engine::environment;
use plan::suite::{Suite, SuiteError};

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
        let target = serde_json::to_value(parse("mode", value).unwrap().cluster.target).unwrap();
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
            let file = &suite.cluster.target_overrides().files["conf"];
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
    for template in ["{% for i, mode in x %}{{ mode }}{% endfor %}", "{%- set mode = 2 %}{{mode}}"]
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
        let error = Suite::parse("s.yaml", &SUITE.replace("{{ mode }}", &template)).unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
}

#[test]
fn an_error_after_a_replaced_block_keeps_its_line() {
    let text = SUITE.replace("clients: 2", "clients: many");
    assert_eq!(Suite::parse("s.yaml", &text).unwrap_err().line(), 15);
}
