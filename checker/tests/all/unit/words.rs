//! Tests `src/histories/ledger/words.rs`.

use checker::ledger::{Datum, Words};

#[test]
fn a_word_is_kept_once_and_found_again() {
    let mut words = Words::default();
    let (read, empty) = (words.text("read"), words.text(""));
    assert_eq!((words.text("read"), words.text("")), (read, empty));
    assert_eq!((words.str(read), words.str(empty)), ("read", ""));
    assert_eq!((words.find("read"), words.find("write")), (Some(read), None));
}

#[test]
fn equal_lists_have_equal_numbers_whatever_they_hold() {
    let mut words = Words::default();
    let one = Datum::List(words.list(&[Datum::Int(1)]));
    let nested = words.list(&[one, Datum::Nil]);
    assert_eq!(words.list(&[one, Datum::Nil]), nested);
    assert_ne!(words.list(&[Datum::Nil, one]), nested);
    assert_eq!(words.items(nested), [one, Datum::Nil]);
    assert_eq!(words.members(Datum::Nil), Some(&[][..]));
    assert_eq!(words.members(Datum::Int(1)), None);
}

#[test]
fn words_read_in_parts_are_numbered_as_if_read_at_once() {
    let mut whole = Words::default();
    let (mut first, mut second) = (Words::default(), Words::default());
    let tell = |words: &mut Words, word: &str| {
        let text = Datum::Text(words.text(word));
        let pair = Datum::List(words.list(&[text, Datum::Int(1)]));
        Datum::List(words.list(&[pair]))
    };
    let told = ["a", "b", "a"].map(|word| tell(&mut whole, word));
    let parts = [tell(&mut first, "a"), tell(&mut second, "b"), tell(&mut second, "a")];
    let mut joined = Words::default();
    let (early, late) = (joined.adopt(&first), joined.adopt(&second));
    let translated = [early.datum(parts[0]), late.datum(parts[1]), late.datum(parts[2])];
    assert_eq!(translated, told);
}
