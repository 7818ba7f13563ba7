//! Encodes replies, in the protocol version of their connection, and requests.

use bytes::{BufMut, BytesMut};

use super::{Protocol, Reply};

impl Reply {
    /// An upper bound on the bytes that [`Reply::encode`] appends.
    pub fn encoded_bytes_max(&self) -> usize {
        const FRAMING_BYTES: usize = "$-9223372036854775808\r\n\r\n".len();
        let content = match self {
            Reply::Simple(text) => text.len(),
            Reply::Error(text) => text.len(),
            Reply::Bulk(bytes) => bytes.len(),
            Reply::Integer(_) | Reply::Nil => 0,
            Reply::Array(elements) => elements.iter().map(Reply::encoded_bytes_max).sum(),
            Reply::Map(pairs) => pairs
                .iter()
                .flat_map(|(key, value)| [key, value])
                .map(Reply::encoded_bytes_max)
                .sum(),
        };
        FRAMING_BYTES + content
    }

    /// Appends this reply to `out` in the version `protocol`.
    ///
    /// A simple string or an error is one line: CR and LF in it are written as spaces, because the
    /// rest would otherwise be parsed as another reply.
    pub fn encode(&self, protocol: Protocol, out: &mut BytesMut) {
        match self {
            Reply::Simple(text) => put_line(b'+', text, out),
            Reply::Error(text) => put_line(b'-', text, out),
            Reply::Integer(number) => put_header(b':', *number, out),
            Reply::Bulk(bytes) => put_bulk(bytes, out),
            Reply::Nil => out.put_slice(match protocol {
                Protocol::Resp2 => b"$-1\r\n",
                Protocol::Resp3 => b"_\r\n",
            }),
            Reply::Array(elements) => {
                put_count(b'*', elements.len(), out);
                for element in elements {
                    element.encode(protocol, out);
                }
            }
            Reply::Map(pairs) => {
                match protocol {
                    Protocol::Resp2 => put_count(b'*', pairs.len() * 2, out),
                    Protocol::Resp3 => put_count(b'%', pairs.len(), out),
                }
                for (key, value) in pairs {
                    key.encode(protocol, out);
                    value.encode(protocol, out);
                }
            }
        }
    }
}

/// Appends a request to `out`, as an array of bulk strings.
pub fn encode_request(arguments: &[impl AsRef<[u8]>], out: &mut BytesMut) {
    put_count(b'*', arguments.len(), out);
    for argument in arguments {
        put_bulk(argument.as_ref(), out);
    }
}

fn put_count(kind: u8, count: usize, out: &mut BytesMut) {
    put_header(kind, count.try_into().expect("lengths in memory fit an i64"), out);
}

/// Writes digits from the last to the first. Every reply has one or two headers, and formatting
/// them with the standard library would cost more than the rest of the encoding.
fn put_header(kind: u8, number: i64, out: &mut BytesMut) {
    let mut line = *b"?-9223372036854775808\r\n";
    let (mut at, mut left) = (line.len() - 2, number.unsigned_abs());
    loop {
        at -= 1;
        line[at] = b'0' + (left % 10) as u8;
        left /= 10;
        if left == 0 {
            break;
        }
    }
    if number < 0 {
        at -= 1;
        line[at] = b'-';
    }
    line[at - 1] = kind;
    out.put_slice(&line[at - 1..]);
}

fn put_bulk(bytes: &[u8], out: &mut BytesMut) {
    put_count(b'$', bytes.len(), out);
    out.put_slice(bytes);
    out.put_slice(b"\r\n");
}

fn put_line(kind: u8, text: &str, out: &mut BytesMut) {
    out.put_u8(kind);
    out.extend(text.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
    out.put_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_is_written_in_full() {
        for number in [0, 7, 10, -1, 1234, i64::MAX, i64::MIN] {
            let mut out = BytesMut::new();
            Reply::Integer(number).encode(Protocol::Resp2, &mut out);
            assert_eq!(out, format!(":{number}\r\n"));
        }
    }
}
