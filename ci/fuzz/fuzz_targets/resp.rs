//! Any bytes as requests and as replies. Decoding must not depend on how they are split into reads,
//! whose size is the first byte of the input.
#![no_main]

use bytes::BytesMut;
use libfuzzer_sys::fuzz_target;
use resp::{ReplyDecoder, RequestDecoder};
use store::client::command::parse;
use tokio_util::codec::Decoder;

/// Returns the messages before the first error.
fn decode<D: Decoder + Default>(input: &[u8], read_bytes: usize) -> Vec<D::Item> {
    let (mut decoder, mut buffer, mut messages) = (D::default(), BytesMut::new(), Vec::new());
    for chunk in input.chunks(read_bytes) {
        buffer.extend_from_slice(chunk);
        while let Some(decoded) = decoder.decode(&mut buffer).transpose() {
            let Ok(message) = decoded else { return messages };
            messages.push(message);
        }
    }
    messages
}

fuzz_target!(|input: &[u8]| {
    let Some((first, input)) = input.split_first() else { return };
    let sizes = [usize::MAX, usize::from(*first) + 1];
    let [whole, split] = sizes.map(|size| decode::<ReplyDecoder>(input, size));
    assert_eq!(whole, split);
    let [whole, split] = sizes.map(|size| decode::<RequestDecoder>(input, size));
    assert_eq!(whole, split);
    for mut request in whole {
        let _ = parse(&mut request).map_err(|refused| refused.to_string());
    }
});
