//! Any bytes as frames between nodes, and as the message in one frame.
#![no_main]

use bytes::BytesMut;
use libfuzzer_sys::fuzz_target;
use prost::Message;
use store::peer::frame::{FrameCodec, Hello};
use store::peer::message::{Request, Response};
use tokio_util::codec::Decoder;

/// Decodes a message, which must then survive a round trip.
fn decode<M: Message + Default + PartialEq>(frame: &[u8]) -> Option<M> {
    let message = M::decode(frame).ok()?;
    assert!(M::decode(&message.encode_to_vec()[..]).is_ok_and(|again| again == message));
    Some(message)
}

fn decode_each_kind(frame: &[u8]) {
    decode::<Request>(frame);
    decode::<Response>(frame);
    if let Some(hello) = decode::<Hello>(frame) {
        let _ = hello.refusal("c", "a", &["a", "b"]);
        let _ = hello.named_address.parse::<resp::Address>();
        let _ = hello.joins.map(store::yaml::parse::<store::Member>);
    }
}

fuzz_target!(|input: &[u8]| {
    decode_each_kind(input);
    let (mut codec, mut buffer) = (FrameCodec::default(), BytesMut::from(input));
    while let Ok(Some(frame)) = codec.decode(&mut buffer) {
        decode_each_kind(&frame);
    }
    // An announced length must not make a node allocate much before the handshake.
    assert!(buffer.capacity() <= 2 * input.len() + 4096);
});
