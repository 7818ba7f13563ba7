//! Tests `src/format/json/objects.rs`.

use checker::test_support::length;

#[test]
fn an_object_ends_with_its_own_brace() {
    let whole = |text: &str| assert_eq!(length(text.as_bytes()), text.find('$'), "{text}");
    whole("{}$ {}");
    whole(r#"{"a":{"b":"}\"}"},"c":[{}]}$,{"#);
    for cut in [r#"{"a":"}"#, r#"{"a":{}"#, r#"{"a\"#, r#"{"a\""#, ""] {
        assert_eq!(length(cut.as_bytes()), None, "{cut}");
    }
}
