//! Tests `src/format/text/blocks.rs`.

use std::io::{self, Read};

use checker::test_support::{Blocks, SIZE};

fn blocks(text: &[u8]) -> Vec<Vec<u8>> {
    let mut blocks = Blocks::new(text);
    let all = blocks.take(usize::MAX);
    assert!(blocks.failure().is_none());
    all
}

/// A reader that returns `text` and then fails.
struct Torn<'t>(&'t [u8]);

impl Read for Torn<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.0.is_empty() { Err(io::Error::other("torn")) } else { self.0.read(into) }
    }
}

#[test]
fn blocks_end_with_lines_and_hold_the_whole_file() {
    let text: Vec<u8> = (0..400_000).flat_map(|n: u32| format!("{n}\n").into_bytes()).collect();
    let blocks = blocks(&text);
    assert!(blocks.len() > 1 && blocks.iter().all(|block| block.ends_with(b"\n")));
    assert!(blocks.iter().all(|block| block.len() <= SIZE));
    assert_eq!(blocks.concat(), text);
}

#[test]
fn nothing_is_left_of_a_block_that_is_filled_again() {
    let mut blocks = Blocks::new(&b"a\nb\n"[..]);
    blocks.give_back(vec![b"what was here before".to_vec()]);
    assert_eq!(blocks.take(9), [b"a\nb\n".to_vec()]);
}

#[test]
fn a_last_line_without_end_is_kept_and_an_empty_file_has_no_block() {
    assert_eq!(blocks(b"a\nb"), [b"a\nb".to_vec()]);
    assert_eq!(blocks(b""), Vec::<Vec<u8>>::new());
}

#[test]
fn a_line_longer_than_a_block_is_one_block_all_the_same() {
    let long = [vec![b'x'; 3 * SIZE], b"\nshort\n".to_vec()].concat();
    assert_eq!(blocks(&long).concat(), long);
    assert!(blocks(&long)[0].len() > 3 * SIZE);
}

#[test]
fn what_was_read_before_a_failure_is_handed_out_in_whole_lines() {
    let mut blocks = Blocks::new(Torn(b"a\nb\nhal"));
    assert_eq!(blocks.take(9), [b"a\nb\n".to_vec()]);
    assert_eq!(blocks.failure().expect("it tore").to_string(), "torn");
}
