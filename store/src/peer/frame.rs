//! Frames, and the handshake that opens every connection between nodes.
//!
//! ```text
//! frame     length (4 bytes, big endian), then that many bytes of one protobuf message
//! dialler   Hello   { magic, protocol, cluster, from, to }
//! listener  Welcome { refusal, empty if none; born; credentials }       then Request* / Response*
//! ```
//!
//! Until the handshake is complete, a frame is limited to 2 KiB: the codec allocates the announced
//! length, and a port scanner should not make a node allocate megabytes. A mismatch is reported to
//! the dialler as text, because the operator must correct the configuration.

use std::io;

use bytes::{BufMut, BytesMut};
use futures_util::{SinkExt, StreamExt};
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_util::codec::{Decoder, Encoder, Framed, LengthDelimitedCodec};

use super::status::Introduction;
use crate::cluster::origin::Credentials;

/// `schm`; detects connections of other protocols.
pub const MAGIC: u32 = 0x7363_686d;
/// The protocol version. Both sides of a connection between members check the other's [`Credentials`].
pub const PROTOCOL: u32 = 2;
/// The lowest version of a join or a start-up query, which are the same in both versions.
const JOIN_PROTOCOL_MIN: u32 = 1;
const HANDSHAKE_BYTES: usize = 2048;
/// First word of a refusal after which the dialler must stop: its data directory is outdated.
pub const OUTDATED: &str = "OUTDATED ";
/// First word of a refusal because another process runs under the name of the dialler.
pub(crate) const DUPLICATE: &str = "DUPLICATE ";
/// First word of a refusal that may be withdrawn later.
pub(crate) const NOT_YET: &str = "NOTYET ";
/// The longest frame, in bytes: far longer than a pair, and still harmless in memory.
const FRAME_BYTES: usize = 16 << 20;

/// A connection that sends and receives frames.
pub type Frames = Framed<TcpStream, FrameCodec>;

/// Decodes received bytes into frames, and encodes messages directly into the send buffer.
#[derive(Debug)]
pub struct FrameCodec(LengthDelimitedCodec);

impl Default for FrameCodec {
    /// The codec of a new connection, with the size limit of the handshake.
    fn default() -> FrameCodec {
        FrameCodec(LengthDelimitedCodec::builder().max_frame_length(HANDSHAKE_BYTES).new_codec())
    }
}

impl Decoder for FrameCodec {
    type Item = BytesMut;
    type Error = io::Error;

    fn decode(&mut self, come: &mut BytesMut) -> io::Result<Option<BytesMut>> {
        self.0.decode(come)
    }
}

impl<M: Message> Encoder<M> for FrameCodec {
    type Error = io::Error;

    fn encode(&mut self, message: M, out: &mut BytesMut) -> io::Result<()> {
        put_frame(&message, out)
    }
}

/// Appends a message as a frame. Refuses one that is too long, and writes nothing of it.
pub(super) fn put_frame(message: &impl Message, out: &mut BytesMut) -> io::Result<()> {
    let length = message.encoded_len();
    if length > FRAME_BYTES {
        let error = format!("a message of {length} bytes exceeds the frame size limit");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, error));
    }
    out.reserve(size_of::<u32>() + length);
    out.put_u32(length.try_into().expect("the length limit of frames is far below 4 GiB"));
    message.encode(out).map_err(io::Error::other)
}

/// The dialler's part of the handshake.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Hello {
    /// [`MAGIC`].
    #[prost(fixed32, tag = "1")]
    pub magic: u32,
    /// [`PROTOCOL`].
    #[prost(uint32, tag = "2")]
    pub protocol: u32,
    /// The cluster in the dialler's configuration.
    #[prost(string, tag = "3")]
    pub cluster: String,
    /// The dialler.
    #[prost(string, tag = "4")]
    pub from: String,
    /// The node that the dialler expects at this address.
    #[prost(string, tag = "5")]
    pub to: String,
    /// The request deadline of the dialler in milliseconds.
    #[prost(uint64, tag = "6")]
    pub deadline_ms: u64,
    /// The number of the start that created the dialler's data directory.
    #[prost(uint64, tag = "7")]
    pub born: u64,
    /// The entry of the dialler in a configuration, as YAML, if it wants to become a member; empty if
    /// it only asks for the map of the cluster. The connection serves this purpose only.
    #[prost(string, optional, tag = "8")]
    pub joins: Option<String>,
    /// The member whose place it takes, if that one is dead.
    #[prost(string, optional, tag = "9")]
    pub replaces: Option<String>,
    /// The epoch of the dialler's map of the cluster; 0 if it has none.
    #[prost(uint64, tag = "10")]
    pub epoch: u64,
    // Tag 11 is reserved.
    /// The process and the directory of the dialler.
    #[prost(message, optional, tag = "12")]
    pub introduction: Option<Introduction>,
    /// Whether it replaces a member even if that may hold the only copies of acknowledged writes.
    #[prost(bool, tag = "13")]
    pub accepts_loss: bool,
    /// The dialler's address for other nodes if that has a host name, and otherwise empty.
    #[prost(string, tag = "14")]
    pub named_address: String,
}

/// The listener's part of the handshake.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Welcome {
    #[prost(string, tag = "1")]
    refusal: String,
    /// The number of the start that created the listener's data directory.
    #[prost(uint64, tag = "2")]
    pub(crate) born: u64,
    /// To a dialler that joins: the map of the cluster with it, as YAML.
    #[prost(string, optional, tag = "3")]
    map: Option<String>,
    /// The cluster of the listener's directory; absent for a join, and for a misaddressed dialler.
    #[prost(message, optional, tag = "4")]
    pub(crate) credentials: Option<Credentials>,
}

impl Welcome {
    pub(crate) fn refusal(&self) -> Option<String> {
        Some(self.refusal.clone()).filter(|it| !it.is_empty())
    }
}

/// Why a handshake failed.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    /// The network failed, or a frame was too long.
    #[error("the connection broke: {0}")]
    Io(#[from] std::io::Error),
    /// The connection was closed during the handshake.
    #[error("the other side closed the connection")]
    Closed,
    /// The message does not belong to this protocol.
    #[error("the other side does not speak this protocol: {0}")]
    Malformed(#[from] prost::DecodeError),
    /// The other node refused the connection.
    #[error("refused: {0}")]
    Refused(String),
    /// The other node was removed from the cluster and returned with its old data, which may bring
    /// deleted keys back.
    #[error(
        "its data directory is from before it was removed from the cluster: nothing is exchanged with it"
    )]
    Outdated,
}

/// Part of the refusal of a dialler that the listener does not list. Diallers search for these words.
pub(super) const NOT_A_MEMBER: &str = "is no other member of";

impl Hello {
    /// A handshake of `from` with `to`.
    pub fn new(cluster: &str, from: &str, to: &str) -> Hello {
        let (cluster, from, to) = (cluster.to_owned(), from.to_owned(), to.to_owned());
        let magic = MAGIC;
        Hello { magic, protocol: PROTOCOL, cluster, from, to, ..Hello::default() }
    }

    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        self.introduction.as_ref()?.credentials.as_deref()
    }

    /// Why the node `me` of `cluster` cannot let the dialler join; `None` if it may ask the other
    /// members.
    pub fn refusal_to_join(&self, cluster: &str, me: &str) -> Option<String> {
        // The dialler is counted as a member here, as it will be one.
        self.refusal(cluster, me, &[&self.from])
    }

    /// Why the node `me` of `cluster` with these `members` must refuse the connection; `None` if it
    /// accepts.
    pub fn refusal(&self, cluster: &str, me: &str, members: &[&str]) -> Option<String> {
        if self.magic != MAGIC {
            return Some("this is not the peer protocol of a store".into());
        }
        let lowest = if self.joins.is_some() { JOIN_PROTOCOL_MIN } else { PROTOCOL };
        if !(lowest..=PROTOCOL).contains(&self.protocol) {
            return Some(format!(
                "unsupported protocol version {}; expected {PROTOCOL}. CHANGELOG.md has the upgrade steps",
                self.protocol
            ));
        }
        if self.cluster != cluster {
            return Some(format!("this is cluster `{cluster}`, not `{}`", self.cluster));
        }
        if self.to != me {
            return Some(format!("this is node `{me}`, not `{}`", self.to));
        }
        if self.from == me || !members.contains(&self.from.as_str()) {
            return Some(format!("`{}` {NOT_A_MEMBER} `{cluster}`", self.from));
        }
        None
    }
}

/// Opens a connection as the dialler. Also returns the number of the start that created the
/// listener's data directory.
pub async fn greet(stream: TcpStream, hello: &Hello) -> Result<(Frames, u64), HandshakeError> {
    stream.set_nodelay(true)?;
    greet_on(stream, hello, Welcome::refusal).await
}

/// [`greet`] on any stream. `check` returns the refusal of either side, if there is one.
pub(super) async fn greet_on<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    hello: &Hello,
    check: impl FnOnce(&Welcome) -> Option<String>,
) -> Result<(Framed<S, FrameCodec>, u64), HandshakeError> {
    let mut frames = Framed::new(stream, FrameCodec::default());
    frames.send(hello.clone()).await?;
    let welcome = Welcome::decode(next(&mut frames).await?)?;
    if let Some(refusal) = check(&welcome) {
        return Err(HandshakeError::Refused(refusal));
    }
    frames.codec_mut().0.set_max_frame_length(FRAME_BYTES);
    Ok((frames, welcome.born))
}

/// Asks a member to let this node join its cluster. Returns the map of the cluster with it, as YAML.
pub async fn ask_to_join(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    hello: &Hello,
) -> Result<String, HandshakeError> {
    let mut frames = Framed::new(stream, FrameCodec::default());
    frames.send(hello.clone()).await?;
    frames.codec_mut().0.set_max_frame_length(FRAME_BYTES);
    let Welcome { refusal, map, .. } = Welcome::decode(next(&mut frames).await?)?;
    map.ok_or(HandshakeError::Refused(refusal))
}

/// Opens a connection as the listener, whose data directory was created by the start with the
/// number `born`. `judge` returns the reason to refuse the dialler, if there is one, and `join` the
/// map of the cluster with a dialler that wants to join. Returns the name of the dialler; `None` if
/// it wanted to join, and has its answer.
pub async fn welcome(
    stream: TcpStream,
    born: u64,
    judge: impl FnOnce(&Hello) -> Option<String>,
    join: impl AsyncFnOnce(&Hello) -> Result<String, String>,
) -> Result<Option<(Frames, String)>, HandshakeError> {
    stream.set_nodelay(true)?;
    welcome_on(stream, born, |_| None, judge, join).await
}

/// [`welcome`] on any stream.
pub(super) async fn welcome_on<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    born: u64,
    credentials: impl FnOnce(&Hello) -> Option<Credentials>,
    judge: impl FnOnce(&Hello) -> Option<String>,
    join: impl AsyncFnOnce(&Hello) -> Result<String, String>,
) -> Result<Option<(Framed<S, FrameCodec>, String)>, HandshakeError> {
    let mut frames = Framed::new(stream, FrameCodec::default());
    let hello = Hello::decode(next(&mut frames).await?)?;
    if hello.joins.is_some() {
        let joined = join(&hello).await;
        let refusal = joined.as_ref().err().cloned().unwrap_or_default();
        frames.codec_mut().0.set_max_frame_length(FRAME_BYTES);
        frames.send(Welcome { refusal, born, map: joined.ok(), credentials: None }).await?;
        return Ok(None);
    }
    // Taken first, because judging may record the dialler.
    let credentials = credentials(&hello);
    let refusal = judge(&hello);
    let welcome =
        Welcome { refusal: refusal.clone().unwrap_or_default(), born, map: None, credentials };
    frames.send(welcome).await?;
    if let Some(refusal) = refusal {
        return Err(HandshakeError::Refused(refusal));
    }
    frames.codec_mut().0.set_max_frame_length(FRAME_BYTES);
    Ok(Some((frames, hello.from)))
}

async fn next(
    frames: &mut Framed<impl AsyncRead + Unpin, FrameCodec>,
) -> Result<BytesMut, HandshakeError> {
    Ok(frames.next().await.ok_or(HandshakeError::Closed)??)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBERS: [&str; 2] = ["n1", "n2"];

    fn refusal(hello: &Hello) -> Option<String> {
        hello.refusal("demo", "n2", &MEMBERS)
    }

    #[test]
    fn messages_are_written_as_the_frames_that_are_read() {
        let messages = [Hello::new("demo", "n1", "n2"), Hello::default(), Hello::new("", "", "n3")];
        let mut codec = FrameCodec(LengthDelimitedCodec::new());
        let mut bytes = BytesMut::new();
        for message in &messages {
            codec.encode(message.clone(), &mut bytes).unwrap();
        }
        for message in messages {
            let frame = codec.decode(&mut bytes).unwrap().expect("the frame is complete");
            assert_eq!(Hello::decode(frame), Ok(message));
        }
        assert!(codec.decode(&mut bytes).unwrap().is_none());
    }

    #[test]
    fn a_message_that_no_frame_may_hold_is_refused_and_nothing_of_it_written() {
        let mut bytes = BytesMut::new();
        let refused = put_frame(&Hello::new(&"c".repeat(FRAME_BYTES), "n1", "n2"), &mut bytes);
        assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::InvalidInput);
        assert!(bytes.is_empty());
    }

    #[test]
    fn a_member_of_the_same_cluster_is_welcome() {
        assert_eq!(refusal(&Hello::new("demo", "n1", "n2")), None);
    }

    #[test]
    fn joins_and_queries_may_have_protocol_1() {
        for joins in ["", "node: n3"] {
            let joins = Some(joins.to_owned());
            let hello = Hello { protocol: 1, joins, ..Hello::new("demo", "n3", "n2") };
            assert_eq!(hello.refusal_to_join("demo", "n2"), None);
        }
    }

    #[test]
    fn every_mismatch_is_refused_in_words() {
        let good = Hello::new("demo", "n1", "n2");
        let cases = [
            (Hello { magic: 7, ..good.clone() }, "not the peer protocol"),
            (Hello { protocol: 3, ..good.clone() }, "protocol version 3; expected 2"),
            (Hello { protocol: 1, ..good.clone() }, "protocol version 1; expected 2"),
            (Hello::new("other", "n1", "n2"), "cluster `demo`, not `other`"),
            (Hello::new("demo", "n1", "n3"), "node `n2`, not `n3`"),
            (Hello::new("demo", "n9", "n2"), "`n9` is no other member"),
            (Hello::new("demo", "n2", "n2"), "`n2` is no other member"),
        ];
        for (hello, words) in cases {
            let refusal = refusal(&hello).expect("the listener must refuse");
            assert!(refusal.contains(words), "{refusal:?} should say {words:?}");
        }
    }
}
