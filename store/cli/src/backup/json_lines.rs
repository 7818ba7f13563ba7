//! Keys and values as JSON lines.

use std::io::{self, BufRead, BufReader, Read, Write};

use anyhow::{Context, Result};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use store::backup::BackupError;

use super::refused;

pub(super) const HELP: &str = r#"Each line has a key and all its values. Bytes that are not UTF-8 are written in base64:

  {"key":"carts:eve","values":["milk","tea"]}
  {"key":"photo","values":[{"base64":"/9j/4A=="}]}

  {"key":"token","values":["x"],"expires_at_ms":1893456000000}
`import` also accepts {"key":"k","value":"v"}. It checks all lines before it writes any, and
replaces the values of keys that exist."#;

const EXPECTED: &str = r#"each line must be one object, such as {"key":"k","value":"v"}"#;
/// A time in 1973. A smaller number is in another unit, and would delete its key.
const EARLIEST_EXPIRY_MS: u64 = 100_000_000_000;
const LINE_BYTES_MAX: u64 = 128 << 20;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    key: JsonBytes,
    #[serde(skip_serializing)]
    value: Option<JsonBytes>,
    values: Option<Vec<JsonBytes>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at_ms: Option<u64>,
}

/// A key, its values and their expiry time.
type ParsedLine = (Bytes, Vec<Bytes>, Option<u64>);

#[derive(Serialize, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
#[serde(
    expecting = "a key or value must be a string in quotes, or an object with the field `base64`"
)]
enum JsonBytes {
    Text(String),
    Binary { base64: String },
}

impl JsonBytes {
    fn of(bytes: &Bytes) -> JsonBytes {
        match str::from_utf8(bytes) {
            Ok(text) => JsonBytes::Text(text.to_owned()),
            Err(_) => JsonBytes::Binary { base64: BASE64_STANDARD.encode(bytes) },
        }
    }

    fn into_bytes(self) -> Result<Bytes> {
        let invalid = |error| refused(format!("invalid base64: {error}"));
        Ok(match self {
            JsonBytes::Text(text) => text.into(),
            JsonBytes::Binary { base64 } => BASE64_STANDARD.decode(base64).map_err(invalid)?.into(),
        })
    }
}

pub(super) fn write(
    output: &mut impl Write,
    key: &Bytes,
    values: &[Bytes],
    expires_at_ms: Option<u64>,
) -> io::Result<()> {
    let values = Some(values.iter().map(JsonBytes::of).collect());
    let line = Line { key: JsonBytes::of(key), value: None, values, expires_at_ms };
    serde_json::to_writer(&mut *output, &line)?;
    output.write_all(b"\n")
}

/// Calls `on_line` with the key and values of every line that is not blank, and returns their number.
pub(super) fn read(
    input: impl Read,
    mut on_line: impl FnMut(ParsedLine) -> Result<(), BackupError>,
) -> Result<u64> {
    let (mut input, mut line, mut keys) = (decode(input)?, Vec::new(), 0);
    for number in 1_u64.. {
        line.clear();
        if input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? == 0 {
            break;
        }
        let location = || format!("line {number}");
        if let Some(parsed) = parse(&line).with_context(location)? {
            on_line(parsed).with_context(location)?;
            keys += 1;
        }
    }
    Ok(keys)
}

/// Returns the text of a file, unless that is an archive or is compressed.
fn decode(input: impl Read) -> Result<impl BufRead> {
    let mut input = BufReader::new(input);
    let head = input.fill_buf()?;
    if head.starts_with(b"schbak\0") {
        return Err(refused("the file is an archive: use `schism store restore`"));
    }
    if decoding::compression(head) != decoding::Compression::No {
        return Err(refused("the file is compressed: decompress it first"));
    }
    Ok(BufReader::new(decoding::decode(input)))
}

fn parse(line: &[u8]) -> Result<Option<ParsedLine>> {
    if line.len() as u64 >= LINE_BYTES_MAX {
        return Err(refused(format!("it is too long; {EXPECTED}")));
    }
    let line =
        str::from_utf8(line).map_err(|_| refused("it is not UTF-8: save it in that encoding"))?;
    let line = line.trim();
    if line.is_empty() {
        return Ok(None);
    }
    if !line.starts_with('{') {
        return Err(refused(EXPECTED));
    }
    let Line { key, value, values, expires_at_ms } =
        serde_json::from_str(line).map_err(|error| {
            refused(format!("{}; {EXPECTED}", error.to_string().replace(" at line 1 ", " at ")))
        })?;
    let values = match (value, values) {
        (Some(value), None) => vec![value],
        (None, Some(values)) => values,
        _ => return Err(refused("it needs either `value` or `values`")),
    };
    if expires_at_ms.is_some_and(|ms| ms < EARLIEST_EXPIRY_MS) {
        return Err(refused(
            "`expires_at_ms` must be in milliseconds since 1970, not seconds or a duration",
        ));
    }
    let values = values.into_iter().map(JsonBytes::into_bytes).collect::<Result<_>>()?;
    Ok(Some((key.into_bytes()?, values, expires_at_ms)))
}
