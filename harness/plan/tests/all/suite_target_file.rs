//! Tests suites whose target is that of another file.

use std::path::Path;

use plan::Plan;
use plan::suite::variables::VariableValues;
use plan::suite::{Suite, source};
use tempfile::TempDir;

const SERVER: &str = r#"variables: { mode: fast, port_number: 7100, size: 3 }
cluster:
  nodes: "{{size}}"
  target:
    build: [make]
    start: [server, "--mode={{mode}}", "{{ip}}"]
    port: "{{port_number}}"
    environment: { A: "é\u2028", B: b }
    client: redis
"#;

/// Returns a suite with `target`, whose last line is line 5 if `target` has one line.
fn suite_text(head: &str, target: &str) -> String {
    format!(
        "suite: user
cluster: {{ nodes: 5, target: {target} }}
workloads: [{{ workload: {{ register: {{}} }}, clients: 3 }}]
phases: {{ warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s }}
{head}"
    )
}

fn directory(files: &[(&str, &str)]) -> TempDir {
    let directory = TempDir::with_prefix("a b:").unwrap();
    std::fs::create_dir(directory.path().join("sub")).unwrap();
    for (name, text) in files {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

fn parse(directory: &Path, text: &str, set: &[(&str, &str)]) -> Result<Suite, String> {
    let values = set.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let file = directory.join("user.yaml").display().to_string();
    Suite::parse_with(&file, text, &values.collect()).map_err(|error| error.to_string())
}

#[test]
fn a_target_from_a_file_equals_its_copy_and_its_plan_needs_no_file() {
    let files = directory(&[
        ("sub/server.yaml", SERVER),
        ("sub/alias.yml", "cluster: { target: server.yaml }"),
    ]);
    let copy = r#"{ build: [make], start: [server, --mode=fast, "{{ip}}"], port: 7100, client: redis,
        environment: { A: "é\u2028", B: b } }"#;
    let expected = parse(files.path(), &suite_text("", copy), &[]).unwrap();
    for target in ["sub/server.yaml", "{ like: ./sub/server.yaml }", "sub/alias.yml"] {
        assert_eq!(
            parse(files.path(), &suite_text("", target), &[]).unwrap(),
            expected,
            "{target}"
        );
    }
    let suite = parse(files.path(), &suite_text("", "sub/server.yaml"), &[]).unwrap();
    let plan = serde_yaml::to_string(&Plan::resolve(suite, 1)).unwrap();
    drop(files);
    assert_eq!(
        Plan::parse("plan.yaml", &plan).unwrap().suite.cluster.target,
        expected.cluster.target
    );
}

#[test]
fn keys_and_variables_override_those_of_the_other_file() {
    let files = directory(&[("server.yaml", SERVER)]);
    let text =
        suite_text("variables: { mode: safe }", "{ like: server.yaml, environment: { B: c } }");
    let target =
        |set| parse(files.path(), &text, set).unwrap().cluster.target.unwrap().description();
    assert_eq!(target(&[]).start[1], "--mode=safe");
    let changed = target(&[("mode", "slow"), ("port_number", "9")]);
    assert_eq!((&*changed.start[1], changed.port), ("--mode=slow", Some(9)));
    assert_eq!(Vec::from_iter(changed.environment.values()), ["é\u{2028}", "c"]);
    let own_use = suite_text("", r#"{ like: server.yaml, other-ports: ["{{port_number}}"] }"#);
    let suite = parse(files.path(), &own_use, &[]).unwrap();
    assert_eq!(suite.cluster.target.unwrap().description().other_ports, [7100]);
    // The other file uses `size` only outside its target.
    assert!(parse(files.path(), &text, &[("size", "1")]).unwrap_err().contains("does not use"));
    let file = files.path().join("user.yaml").display().to_string();
    let used = source::used_variables(&file, &text, &VariableValues::new()).unwrap();
    assert_eq!(Vec::from_iter(used.keys()), ["mode", "port_number"]);
}

#[test]
fn a_file_may_extend_a_built_in_target() {
    let files =
        directory(&[("etcd.yaml", "cluster: { target: { like: etcd, program: /opt/etcd } }")]);
    let parse = |target| parse(files.path(), &suite_text("", target), &[]).unwrap();
    assert_eq!(
        parse("{ like: etcd.yaml, port: 9 }"),
        parse("{ like: etcd, program: /opt/etcd, port: 9 }")
    );
}

#[test]
fn an_error_names_the_file_and_the_line_that_cause_it() {
    let files = directory(&[
        ("server.yaml", SERVER),
        ("typo.yaml", &SERVER.replace("build:", "biuld:")),
        ("loop.yaml", "cluster: { target: { like: ./loop.yaml } }"),
        ("compose.yaml", "services: {}"),
        ("template.yaml", &SERVER.replace("{{ip}}", "{{ipp}}")),
    ]);
    for (head, target, message) in [
        ("", "typo.yaml", "typo.yaml:5:5"),
        ("typo: 1", "{ like: server.yaml,\n  port: 9 }", "user.yaml:6:1"),
        ("", "template.yaml", "with the target of template.yaml: cluster.target.start"),
        ("", "missing.yaml", "failed to read"),
        ("", "loop.yaml", "leads back to itself"),
        ("", "compose.yaml", "has no `cluster.target`"),
    ] {
        let error = parse(files.path(), &suite_text(head, target), &[]).unwrap_err();
        assert!(error.contains(message), "{error}");
    }
}
