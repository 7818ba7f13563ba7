//! The limits of the YAML parser, its check of keys, and the replacement of nodes.

use store::yaml::{BYTES_MAX, parse, parse_within, replace_node};

const DEPTH_MAX: usize = 64;

fn error(text: &str) -> String {
    parse::<serde_yaml::Value>(text).err().map_or_default(|it| it.to_string())
}

#[test]
fn nesting_is_limited_in_every_style() {
    for (open, close) in [("[", "]"), ("{a: ", "}"), ("- ", ""), ("[']', # ]\n", "]")] {
        let nested = |depth| error(&(open.repeat(depth) + "1" + &close.repeat(depth)));
        assert_eq!(nested(DEPTH_MAX), "");
        assert!(nested(DEPTH_MAX + 1).contains("limit of 64 at line"), "{open}");
    }
}

#[test]
fn brackets_in_texts_and_comments_are_no_nesting() {
    let many = "[".repeat(200);
    assert_eq!(error(&format!("a: '{many}' # {many}\nb: |\n  {many}\nc: x{many} %TAG")), "");
}

#[test]
fn aliases_work_until_they_expand_too_far() {
    let doubled = |times| {
        let lines = (0..times).map(|it| format!("- &a{} [*a{it}, *a{it}]", it + 1));
        error(&format!("- &a0 x\n{}", lines.collect::<Vec<_>>().join("\n")))
    };
    assert_eq!(doubled(5), "");
    assert!(doubled(30).contains("aliases expand"));
    let long = format!("[&a {}{}]", "x".repeat(2000), ", *a".repeat(1000));
    assert!(error(&long).contains("aliases expand"));
    assert!(error("&a [*a]").contains("its own anchor"));
    assert!(error("[&a 1, &a 2, &b 3, *a]").contains("same name"));
    assert!(error("%TAG ! x\n---\n1").contains("%TAG"));
}

#[test]
fn size_is_limited() {
    assert!(error(&" ".repeat(BYTES_MAX + 1)).contains("limit of 1 MiB"));
    assert!(
        parse_within::<Vec<u8>>(b"[1,1,1,1,1,1,1,1]", 64)
            .unwrap_err()
            .to_string()
            .contains("keys and values")
    );
}

fn parse_keys(text: &str) -> Result<(), String> {
    parse::<serde::de::IgnoredAny>(text).map(drop).map_err(|it| it.to_string())
}

#[test]
fn a_repeated_key_is_refused_with_both_lines_at_any_depth() {
    assert_eq!(
        parse_keys("a: 1\nb: [x]\n'a': 2").unwrap_err(),
        "duplicate entry with key \"a\" (first in line 1) at line 3 column 1"
    );
    for text in [
        "a: [{ b: { c: 1 }, b: 2 }]",
        "a: &x 1\nb: *x\nb: 3",
        "a: { 1: x, '1': y }",
        "a: &x b\nb: 1\n*x : 2",
    ] {
        assert!(parse_keys(text).unwrap_err().starts_with("duplicate entry"), "{text}");
    }
}

#[test]
fn equal_values_and_equal_keys_of_different_maps_are_accepted() {
    for text in ["a: a\nb: a", "a: { a: { a: 1 }, b: 1 }\nb: [a, a, { a: 1 }, { a: 1 }]"] {
        assert_eq!(parse_keys(text), Ok(()), "{text}");
    }
}

#[test]
fn a_replaced_node_leaves_the_rest_on_its_lines() {
    for (text, expected) in [
        ("a: { b: x, c: 1 }\nb: 2", "a: { b: NEW, c: 1 }\nb: 2"),
        ("a:\n  b: { x: [1,\n   2] } # end\n  c: 1", "a:\n  b: NEW\n # end\n  c: 1"),
        ("a:\n  b:\n    x: 1\n    y:\n    - 2\n  c: 1", "a:\n  b:\n    NEW\n\n\n  c: 1"),
        ("a:\r\n  b:\r\n    é: |\r\n      1\r\n  c: 1", "a:\r\n  b:\r\n    NEW\r\n\r\n  c: 1"),
        ("a:\n  b:\n    x:\n  c: 1", "a:\n  b:\n    NEW\n  c: 1"),
    ] {
        assert_eq!(replace_node(text, &["a", "b"], "NEW").unwrap(), expected);
    }
    let error = replace_node("x: &x { b: 1 }\na: *x", &["a", "b"], "NEW").unwrap_err();
    assert_eq!(error.to_string(), "a.b cannot be part of an alias");
}
