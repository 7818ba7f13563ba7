//! The limits of the YAML parser.

use store::yaml::{BYTES_MAX, parse, parse_within};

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
