//! Tests `src/format/recent.rs`.

use checker::ledger::Words;
use checker::test_support::{Recent, word};

#[test]
fn texts_of_one_place_are_told_apart() {
    let (mut recent, mut words) = (Recent::default(), Words::default());
    let texts = ["wide:12345678", "tall:12345678", "wide:12345678", "tall:12345678"];
    assert_eq!(word(texts[0].as_bytes()), word(texts[1].as_bytes()));
    let numbers = texts.map(|text| recent.text(&mut words, text.as_bytes()).unwrap());
    assert_eq!(numbers.map(|number| words.str(number).to_owned()), texts);
    assert_eq!((numbers[0], numbers[1]), (numbers[2], numbers[3]));
    assert_eq!(recent.text(&mut words, b"\xff"), None);
}

#[test]
fn short_texts_are_known_by_their_word_and_length() {
    let (mut recent, mut words) = (Recent::default(), Words::default());
    // All texts of two characters up to nine long, so that they differ in single or missing
    // characters.
    let letters = |length: u32| {
        (0..1 << length).map(move |bits: u32| {
            let letter = |at: u32| if bits >> at & 1 == 0 { 'a' } else { '\0' };
            (0..length).map(letter).collect::<String>()
        })
    };
    let texts: Vec<String> = (0..=9).flat_map(letters).collect();
    for text in texts.iter().chain(&texts) {
        let number = recent.text(&mut words, text.as_bytes()).unwrap();
        assert_eq!(words.str(number), text);
    }
    assert_eq!(words.texts().len(), texts.len());
}
