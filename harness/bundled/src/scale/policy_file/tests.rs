//! Tests which policy files are accepted, and with which message others are refused.

use super::*;

const POLICY: &str = r#"cluster: [127.0.0.1:7000]
scale:
  min: 3
  max: 5
  operations: { grow: 2000, shrink: 800 }
  pause: 5m
nodes:
  n4: 127.0.0.1:7030
  n5: 127.0.0.1:7040
target:
  files:
    node.yaml: |
      cluster: shop
      node: {{node}}
      data: {{data}}
      join: true
      members:
        - { node: {{node}}, client: "{{ip}}:{{port}}", peer: "{{ip}}:{{port + 1}}" }
        {%- for m in members %}
        - { node: {{m.node}}, client: "{{m.client}}", peer: "{{m.peer}}" }
        {%- endfor %}
      keyspaces:
        carts: { policy: siblings, n: 3, r: 2, w: 2 }
"#;

/// Returns the error for the policy with `from` replaced by `to`.
fn error_text(from: &str, to: &str) -> String {
    assert!(POLICY.contains(from), "the policy has no `{from}` to replace");
    let text = POLICY.replacen(from, to, 1);
    PolicyFile::parse("policy.yaml", &text).expect_err("a mistake").to_string()
}

#[test]
fn the_configuration_of_a_node_lists_it_beside_the_members() {
    let policy = PolicyFile::parse("policy.yaml", POLICY).expect("a policy");
    let address = |port| SocketAddr::from(([127, 0, 0, 1], port));
    let addresses =
        Some(Addresses { client: address(7000).to_string(), peer: address(7001).to_string() });
    let member = TemplateNode { node: "n1".to_owned(), ip: address(0).ip(), addresses };
    let variables = template_variables("n4", 1, address(7030), Path::new("/nodes"), vec![member]);
    let definition = policy.launch_template().expect("no mistake");
    let launch = definition.render_launch(variables, None).expect("no mistake");
    assert_eq!(launch.command[1..], ["node", "--config", "/nodes/n4/node.yaml"]);
    let config: store::Config =
        serde_yaml::from_str(&launch.files[CONFIG_FILE]).expect("a configuration");
    let members: Vec<_> = config.members.iter().map(|it| (&*it.node, it.client, it.peer)).collect();
    let expected = [("n4", address(7030), address(7031)), ("n1", address(7000), address(7001))];
    assert_eq!((members, config.data), (expected.to_vec(), "/nodes/n4/data".into()));
}

#[test]
fn a_mistake_is_shown_with_its_line() {
    insta::assert_snapshot!(error_text("min: 3", "min: 6"));
}

#[test]
fn every_error_is_named() {
    for (from, to, expected) in [
        ("pause: 5m", "paus: 5m", "unknown field `paus`"),
        ("pause: 5m", "pause: 5", "a duration is a number with a unit"),
        ("[127.0.0.1:7000]", "[]", "cluster: names no address"),
        ("[127.0.0.1:7000]", "[localhost]", "invalid socket address"),
        ("shrink: 800", "shrink: 2000", "scale.operations.shrink: must be below `grow`"),
        ("      join: true\n", "", "target.files.node.yaml: does not ask to join"),
        ("node: {{node}}\n", "node: n9\n", "target.files.node.yaml: configures n9, not n4"),
        ("port + 1", "prt + 1", "target.files.node.yaml: there is no value `prt`"),
        ("{{ip}}:{{port}}", "{{ip}}:7000", "does not have n4 among its members"),
        ("keyspaces:", "keyspace:", "unknown field `keyspace`"),
        ("    node.yaml:", "    other.yaml:", "target: has no configuration for the nodes"),
        ("target:\n", "target:\n  like: etcd\n", "target.like: only nodes of the bundled store"),
    ] {
        let error_text = error_text(from, to);
        assert!(error_text.contains(expected), "{to}: {error_text}");
    }
}

/// Returns what a file with these bytes is read as.
fn read(bytes: &[u8]) -> Result<PolicyFile, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("policy.yaml");
    std::fs::write(&path, bytes).expect("it can be written");
    PolicyFile::read(&path).map_err(|error| format!("{error:#}"))
}

#[test]
fn a_policy_means_the_same_however_it_was_saved() {
    let shown = |bytes: &[u8]| read(bytes).map(|policy| format!("{policy:?}"));
    let expected = shown(POLICY.as_bytes());
    assert!(expected.is_ok(), "{expected:?}");
    let windows = POLICY.replace('\n', "\r\n");
    for text in [
        format!("\u{feff}{POLICY}"),
        windows.clone(),
        format!("\u{feff}{windows}"),
        format!("\n\n{}\n \n", POLICY.replace("scale:", "\nscale:")),
        POLICY.trim_end().to_owned(),
        POLICY.replace("pause: 5m", "pause: 5m   \t# five minutes"),
    ] {
        let shown = shown(text.as_bytes()).map(|it| it.replace("\\n\"", "\""));
        assert_eq!(shown, expected.clone().map(|it| it.replace("\\n\"", "\"")), "{text}");
    }
    let tabs = read(POLICY.replace("  min: 3", "\tmin: 3").as_bytes()).expect_err("tabs");
    assert!(tabs.contains("indent with spaces"), "{tabs}");
}
