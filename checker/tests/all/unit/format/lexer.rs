//! Tests `src/format/syntax/lexer.rs`.

use checker::test_support::{Lexer, Token};

fn tokens(text: &str) -> Vec<String> {
    let mut lexer = Lexer::new(text.as_bytes(), 0, true);
    let mut all = Vec::new();
    loop {
        match lexer.next().unwrap() {
            Token::End => return all,
            Token::Atom(atom) | Token::Text(atom) => {
                all.push(String::from_utf8(atom.to_vec()).unwrap());
            }
            Token::Tag(tag) => all.push(format!("#{}", String::from_utf8_lossy(tag))),
            other => all.push(format!("{other:?}")),
        }
    }
}

#[test]
fn tokens_are_told_apart_by_their_first_byte() {
    let text =
        "{:a 1N, \"x\\\"y\" #{} #_ \\( #inst\"t\" ##Inf} ; comment\n\\newline a.B{} a.B {} :a{}";
    let expected = [
        "Open(Map, 125)",
        ":a",
        "1N",
        "x\\\"y",
        "Open(Set, 125)",
        "Close(125)",
        "Discard",
        "\\(",
        "#inst",
        "t",
        "##Inf",
        "Close(125)",
        "\\newline",
        "#a.B",
        "Open(Map, 125)",
        "Close(125)",
        "a.B",
        "Open(Map, 125)",
        "Close(125)",
        ":a",
        "Open(Map, 125)",
        "Close(125)",
    ];
    assert_eq!(tokens(text), expected);
}

#[test]
fn a_token_at_the_end_of_a_part_may_go_on() {
    for part in [":proc", "\"a", "#", "#jepsen", "12", "\\", "\"a\\"] {
        let next = Lexer::new(part.as_bytes(), 0, false).next();
        assert!(next.is_err_and(|fault| fault.message.is_none()), "{part}");
    }
    assert_eq!(Lexer::new(b":proc", 0, true).next().unwrap(), Token::Atom(b":proc"));
}

#[test]
fn a_form_is_stepped_over_whole() {
    let after = |text: &str| {
        let mut lexer = Lexer::new(text.as_bytes(), 0, true);
        lexer.skip().map(|()| text[lexer.at..].to_owned()).map_err(|fault| fault.message)
    };
    assert_eq!(after("[1 {2 #{3}}] x").unwrap(), " x");
    assert_eq!(after("#_ a #_ #_ b c #t d x").unwrap(), " x");
    assert_eq!(after("a.B{:c 1} x").unwrap(), " x");
    assert_eq!(after("[1)").unwrap_err(), Some("an unexpected )".to_owned()));
    assert_eq!(after("[1").unwrap_err(), None);
    assert!(after(&"[".repeat(129)).unwrap_err().is_some());
}
