//! Tests `src/format/syntax/form.rs`.

use checker::test_support::{Form, Lexer};

fn read(text: &str) -> Result<Form<'_>, Option<String>> {
    Form::read(&mut Lexer::new(text.as_bytes(), 0, true)).map_err(|fault| fault.message)
}

#[test]
fn forms_are_shown_as_they_were_written() {
    let same = [
        "nil",
        "true",
        "-4",
        "2/3",
        "1.5",
        ":timed-out",
        "\\a",
        "[1 [2 nil] x]",
        "##NaN",
        "[a.b {:c 1}]",
    ];
    for text in same {
        assert_eq!(read(text).unwrap().to_string(), text);
    }
    let other = [("+7", "7"), ("12N", "12"), ("99999999999999999999N", "99999999999999999999")];
    let more = [("(1 2)", "[1 2]"), ("#{3 1 2}", "[1 2 3]"), ("{:b 1, :a 2}", "{:a 2 :b 1}")];
    let tags = [("#inst \"2020\"", "2020"), ("[1 #_ [2 3] 4]", "[1 4]"), ("1.5M", "1.5")];
    for (text, shown) in other.into_iter().chain(more).chain(tags) {
        assert_eq!(read(text).unwrap().to_string(), shown, "{text}");
    }
    assert_eq!(read(r#""a\"\n\\\u0041/é""#).unwrap(), Form::Text("a\"\n\\A/é".into()));
}

#[test]
fn what_is_no_form_is_refused_with_what_was_found() {
    let refused = ["1x", "{:a}", "[1 }", ":", "\"\\q\"", "#a ]", "12/x", "1/N", "0x", "\"\\u12\""];
    let messages = refused.map(|text| read(text).unwrap_err().expect("the form is complete"));
    insta::assert_snapshot!(messages.join("\n"), @r#"
    not a number: 1x
    a map with a key that has no value
    an unexpected }
    a keyword without a name
    an unknown escape in a string: \q
    an unexpected ]
    not a number: 12/x
    not a number: 1/N
    not a number: 0x
    an unknown escape in a string: \u
    "#);
}

#[test]
fn what_is_nested_too_deep_is_refused() {
    let deep = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    assert!(read(&deep(128)).is_ok());
    assert_eq!(read(&deep(129)).unwrap_err().unwrap(), "forms nested more than 128 deep");
    assert!(read(&"#a ".repeat(100_000)).is_err());
    assert!(read(&"#_ ".repeat(100_000)).is_err());
}

#[test]
fn a_tuple_is_known_however_it_is_printed() {
    let tuple = Form::Tuple(Box::new((Form::Int(1), Form::Nil)));
    let printed = [
        "#jepsen.independent.Tuple{:key 1, :value nil}",
        "jepsen.independent.Tuple{:key 1, :value nil}",
        "#jepsen.independent/Tuple [1 nil]",
    ];
    for text in printed {
        assert_eq!(read(text).unwrap(), tuple, "{text}");
    }
}
