//! Tests `src/format/text/scan.rs`.

use checker::test_support::{Scan, plain_length};

#[test]
fn the_end_of_a_plain_string_is_found_wherever_it_is() {
    for length in 0..40 {
        for end in [b'"', b'\\', b'\n', 0, 0x1f] {
            for filler in [b' ', b'!', b'#', b'[', b']', 0x7f, 0x80, 0xa2, 0xdc, 0xff] {
                let text = [vec![filler; length], vec![end], vec![b'"'; 9]].concat();
                assert_eq!(plain_length(&text), length, "{text:?}");
            }
        }
        assert_eq!(plain_length(&vec![b'x'; length]), length);
    }
}

#[test]
fn whole_numbers_are_read_and_all_others_are_left() {
    let read = |text: &str| Scan::new(text.as_bytes()).integer();
    assert_eq!([read("0"), read(" 42,"), read("-7}")], [Some(0), Some(42), Some(-7)]);
    assert_eq!(read("999999999999999999"), Some(999_999_999_999_999_999));
    for length in 1..19 {
        let digits = &"123456789012345678"[..length];
        assert_eq!(read(digits), digits.parse().ok());
        assert_eq!(read(&format!("{digits}:;/ {digits}")), digits.parse().ok());
    }
    for left in ["", "-", "-0", "01", "-01", "1000000000000000000", "x"] {
        assert_eq!(read(left), None, "{left}");
    }
}

#[test]
fn a_string_that_is_not_plain_is_left() {
    for left in ["\"a", "\"a\\n\"", "\"a\n\"", "a\"", ""] {
        assert_eq!(Scan::new(left.as_bytes()).string(), None, "{left}");
    }
    assert_eq!(Scan::new(b" \"n1\" ").string(), Some(&b"n1"[..]));
}
