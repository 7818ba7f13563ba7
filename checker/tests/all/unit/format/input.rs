//! Tests `src/format/text/input.rs`.

use std::io::{Read, Write};

use checker::test_support::Input;

fn text(bytes: &[u8]) -> (String, bool) {
    let input = Input::open(bytes).expect("readable");
    let (is_cut, mut text) = (input.cut(), String::new());
    input.into_reader().read_to_string(&mut text).expect("text");
    (text, is_cut.get())
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packer.write_all(text.as_bytes()).expect("in memory");
    packer.finish().expect("in memory")
}

/// Lines that are too varied to be compressed into one block.
fn lines() -> String {
    let line = |number: u32| format!("{:08x}é\n", number.wrapping_mul(0x9e37_79b9));
    (0..60_000).map(line).collect::<Vec<String>>().concat()
}

#[test]
fn a_packed_text_is_unpacked_whatever_packed_it() {
    let text_of = lines();
    let zstd = zstd::encode_all(text_of.as_bytes(), 1).expect("in memory");
    let two = [gzip("one\n"), gzip("two\n")].concat();
    assert!(text(&gzip(&text_of)) == (text_of.clone(), false));
    assert!(text(&zstd) == (text_of, false));
    assert_eq!(text(&two), ("one\ntwo\n".to_owned(), false));
}

#[test]
fn a_packed_text_cut_short_ends_early_and_says_so() {
    let whole = lines();
    for packed in [gzip(&whole), zstd::encode_all(whole.as_bytes(), 1).expect("in memory")] {
        let input = Input::open(&packed[..packed.len() / 2]).expect("readable");
        let (is_cut, mut found) = (input.cut(), Vec::new());
        input.into_reader().read_to_end(&mut found).expect("bytes");
        assert!(found.len() > 10_000 && whole.as_bytes().starts_with(&found));
        assert!(is_cut.get());
    }
}

#[test]
fn a_text_reads_the_same_in_every_encoding_that_can_be_told() {
    let said = "{\"key\":\"café\"}\n";
    let units = |text: &str, bytes: fn(u16) -> [u8; 2]| {
        text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>()
    };
    let marked = format!("\u{feff}{said}");
    let saved = [
        said.as_bytes().to_vec(),
        marked.clone().into_bytes(),
        units(&marked, u16::to_le_bytes),
        units(&marked, u16::to_be_bytes),
        said.replace('\n', "\r").into_bytes(),
    ];
    for bytes in saved {
        assert_eq!(text(&bytes).0, said, "{bytes:?}");
    }
}
