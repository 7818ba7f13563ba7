//! Converts what a sender's kernel hands over into packets as a wire would carry them.
//!
//! Between two kernels of one machine, work is left undone that a network card would do: checksums
//! are incomplete, and up to 64 KiB of a stream travel as one *superframe*. A fault must affect
//! packets, not superframes, and corruption must show in a checksum. So superframes are split here
//! as a network card would split them, and checksums are completed. Adjacent packets of one
//! superframe may be joined into a smaller one again, as a receiving card would do. For the
//! receiver this is equivalent, and it costs far less.
//!
//! ```text
//! bytes      0       1      2..4    4..6    6..8        8..10        10..
//!            flags   kind   –       size    sum start   sum offset   Ethernet, IPv4, TCP or UDP, payload
//!                                   └ payload of each packet          (the kernel's order of bytes)
//! ```
//!
//! Source: linux/virtio_net.h for the header; RFC 1071 for checksums independent of byte order; RFC
//! 9293 §3.1 for TCP.

use std::ops::Range;

/// Length of the header before each frame, `struct virtio_net_hdr`.
pub(super) const OFFLOAD_BYTES: usize = 10;
const NEEDS_CHECKSUM: u8 = 1;
const SUPERFRAME_TCP4: u8 = 1;
const SUPERFRAME_UDP: u8 = 5;
/// Flag in the kind, for streams that support congestion marks (ECN).
const WITH_ECN: u8 = 0x80;

const IP: usize = 14;
const IP_PROTOCOL: usize = IP + 9;
const TCP: u8 = 6;
const TCP_FIN_AND_PSH: u8 = 0x09;
const TCP_CWR: u8 = 0x80;

/// A frame as received by a tap: one packet with an incomplete checksum, or many packets in one.
#[derive(Debug)]
pub(super) struct Frame<'a> {
    offload: &'a [u8; OFFLOAD_BYTES],
    bytes: &'a [u8],
    /// Where the checksum begins, and the offset of its field, which holds the sum of the pseudo
    /// header.
    unfinished: Option<(usize, usize)>,
    superframe: Option<Superframe>,
}

#[derive(Clone, Copy, Debug)]
struct Superframe {
    /// Offset of the TCP or UDP header.
    transport: usize,
    payload: usize,
    /// Payload bytes of each packet except the last.
    size: usize,
}

impl<'a> Frame<'a> {
    /// Parses the kernel's header and the frame after it. Returns `None` if the frame is no
    /// complete IPv4 packet.
    pub(super) fn parse(received: &'a [u8]) -> Option<Self> {
        let (offload, bytes) = received.split_first_chunk::<OFFLOAD_BYTES>()?;
        let number = |at: usize| usize::from(u16::from_ne_bytes([offload[at], offload[at + 1]]));
        bytes.get(IP + 20 - 1)?;
        let start = number(6);
        let field = start + number(8);
        let is_unfinished = offload[0] & NEEDS_CHECKSUM != 0 && field + 2 <= bytes.len();
        let superframe = match offload[1] & !WITH_ECN {
            SUPERFRAME_TCP4 | SUPERFRAME_UDP => Some(Superframe::find(bytes, number(4))?),
            _ => None,
        };
        let unfinished = is_unfinished.then_some((start, field));
        Some(Frame { offload, bytes, unfinished, superframe })
    }

    pub(super) fn packets(&self) -> usize {
        self.superframe.map_or(1, |cut| (self.bytes.len() - cut.payload).div_ceil(cut.size).max(1))
    }

    /// Returns the length of a packet, headers included.
    pub(super) fn length(&self, packet: usize) -> usize {
        self.superframe.map_or(self.bytes.len(), |cut| cut.payload + self.share(cut, packet).len())
    }

    pub(super) fn can_join(&self) -> bool {
        self.unfinished.is_some() && self.superframe.is_some() && self.bytes[IP_PROTOCOL] == TCP
    }

    /// Writes packets with their offload header to `out`, replacing its contents: one packet as a
    /// wire would carry it, several as a superframe.
    ///
    /// *Requires*: one packet, or several that can be joined.
    pub(super) fn write(&self, packets: Range<usize>, out: &mut Vec<u8>) {
        out.clear();
        let is_one = packets.len() == 1;
        out.extend_from_slice(if is_one { &[0; OFFLOAD_BYTES] } else { self.offload });
        if let Some(cut) = self.superframe {
            let payload =
                self.share(cut, packets.start).start..self.share(cut, packets.end - 1).end;
            out.extend_from_slice(&self.bytes[..cut.payload]);
            out.extend_from_slice(&self.bytes[payload]);
            let packet = &mut out[OFFLOAD_BYTES..];
            cut.number(packet, packets.start, packets.end == self.packets());
            cut.finish(packet, is_one);
        } else {
            out.extend_from_slice(self.bytes);
            if let Some((start, field)) = self.unfinished {
                let packet = &mut out[OFFLOAD_BYTES..];
                put(packet, field, complement(sum(&packet[start..])));
            }
        }
    }

    /// Returns the range of payload bytes that belong to a packet.
    fn share(&self, cut: Superframe, packet: usize) -> Range<usize> {
        let start = cut.payload + packet * cut.size;
        start..(start + cut.size).min(self.bytes.len())
    }
}

impl Superframe {
    fn find(bytes: &[u8], size: usize) -> Option<Self> {
        let transport = IP + usize::from(bytes[IP] & 0x0f) * 4;
        let header = match bytes[IP_PROTOCOL] {
            TCP => usize::from(bytes.get(transport + 12)? >> 4) * 4,
            _ => 8,
        };
        let payload = transport + header;
        (size > 0 && header >= 8 && payload <= bytes.len()).then_some(Superframe {
            transport,
            payload,
            size,
        })
    }

    /// Adjusts the copied headers of a packet: lengths, identification and sequence number.
    fn number(self, packet: &mut [u8], position: usize, is_last: bool) {
        let length = packet.len();
        put(packet, IP + 2, ((length - IP) as u16).to_be_bytes());
        let identification = u16::from_be_bytes([packet[IP + 4], packet[IP + 5]]);
        put(packet, IP + 4, identification.wrapping_add(position as u16).to_be_bytes());
        put(packet, IP + 10, [0; 2]);
        let header_sum = complement(sum(&packet[IP..self.transport]));
        put(packet, IP + 10, header_sum);
        if packet[IP_PROTOCOL] == TCP {
            self.number_tcp(packet, position, is_last);
        } else {
            put(packet, self.transport + 4, ((length - self.transport) as u16).to_be_bytes());
        }
    }

    /// Completes the checksum of a packet. In a superframe, the field gets the sum of the pseudo
    /// header, as the kernel expects.
    fn finish(self, packet: &mut [u8], is_one: bool) {
        let field = self.transport + if packet[IP_PROTOCOL] == TCP { 16 } else { 6 };
        put(packet, field, [0; 2]);
        let outside = sum(&self.pseudo_header(packet));
        let sum = if is_one {
            complement(outside + sum(&packet[self.transport..]))
        } else {
            complement(outside).map(|byte| !byte)
        };
        put(packet, field, sum);
    }

    fn number_tcp(self, packet: &mut [u8], position: usize, is_last: bool) {
        let sequence = &mut packet[self.transport + 4..self.transport + 8];
        let first = u32::from_be_bytes([sequence[0], sequence[1], sequence[2], sequence[3]]);
        let own = first.wrapping_add((position * self.size) as u32);
        sequence.copy_from_slice(&own.to_be_bytes());
        let flags = &mut packet[self.transport + 13];
        if !is_last {
            *flags &= !TCP_FIN_AND_PSH;
        }
        if position > 0 {
            *flags &= !TCP_CWR;
        }
    }

    /// Returns the pseudo header that TCP and UDP include in their checksum: addresses, protocol,
    /// length.
    fn pseudo_header(self, packet: &[u8]) -> [u8; 12] {
        let mut header = [0; 12];
        header[..8].copy_from_slice(&packet[IP + 12..IP + 20]);
        header[9] = packet[IP_PROTOCOL];
        header[10..].copy_from_slice(&((packet.len() - self.transport) as u16).to_be_bytes());
        header
    }
}

fn put(packet: &mut [u8], at: usize, bytes: [u8; 2]) {
    packet[at..at + 2].copy_from_slice(&bytes);
}

/// Sums all words in native byte order. With end-around carry, the result is the same in either
/// byte order, except that its two bytes are swapped.
fn sum(bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks::<4>();
    let mut last = [0; 4];
    last[..rest.len()].copy_from_slice(rest);
    words.iter().chain([&last]).map(|word| u64::from(u32::from_ne_bytes(*word))).sum()
}

/// Returns a checksum in the format of a header. For UDP, zero would mean "no checksum", so its
/// equivalent is used.
fn complement(mut sum: u64) -> [u8; 2] {
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    let sum = !(sum as u16);
    if sum == 0 { [0xff; 2] } else { sum.to_ne_bytes() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TCP_HEADER: usize = 32;

    /// Returns a frame as a sender's kernel hands it over: one set of headers, and incomplete
    /// checksums.
    fn unfinished(protocol: u8, payload: &[u8], kind: u8, size: u16) -> Vec<u8> {
        let header = if protocol == TCP { TCP_HEADER } else { 8 };
        let length = (20 + header + payload.len()) as u16;
        let mut frame = vec![0; IP + 20 + header];
        frame[12..14].copy_from_slice(&[8, 0]);
        frame[IP] = 0x45;
        put(&mut frame, IP + 2, length.to_be_bytes());
        put(&mut frame, IP + 4, 0xffff_u16.to_be_bytes());
        frame[IP + 8] = 64;
        frame[IP_PROTOCOL] = protocol;
        frame[IP + 12..IP + 20].copy_from_slice(&[10, 66, 0, 1, 10, 66, 0, 2]);
        let header_sum = complement(sum(&frame[IP..IP + 20]));
        put(&mut frame, IP + 10, header_sum);
        let transport = IP + 20;
        let (field, rest) = if protocol == TCP { (16, 12) } else { (6, 4) };
        if protocol == TCP {
            frame[transport + 4..transport + 8].copy_from_slice(&u32::MAX.to_be_bytes());
            frame[transport + rest] = (TCP_HEADER * 4) as u8;
            frame[transport + 13] = TCP_CWR | 0x10 | TCP_FIN_AND_PSH;
        } else {
            put(&mut frame, transport + rest, (length - 20).to_be_bytes());
        }
        let mut pseudo = [10, 66, 0, 1, 10, 66, 0, 2, 0, protocol, 0, 0];
        pseudo[10..].copy_from_slice(&(length - 20).to_be_bytes());
        let partial = complement(sum(&pseudo)).map(|byte| !byte);
        put(&mut frame, transport + field, partial);
        frame.extend_from_slice(payload);
        let mut offload = vec![NEEDS_CHECKSUM, kind, 0, 0];
        for number in [size, transport as u16, field as u16] {
            offload.extend_from_slice(&number.to_ne_bytes());
        }
        [offload, frame].concat()
    }

    fn packets(received: &[u8]) -> Vec<Vec<u8>> {
        let frame = Frame::parse(received).unwrap();
        let write = |packet| {
            let mut out = vec![7; 3];
            frame.write(packet..packet + 1, &mut out);
            assert_eq!(out[..OFFLOAD_BYTES], [0; OFFLOAD_BYTES]);
            assert_eq!(out.len(), OFFLOAD_BYTES + frame.length(packet));
            out.split_off(OFFLOAD_BYTES)
        };
        (0..frame.packets()).map(write).collect()
    }

    /// Checks lengths and checksum as a receiver does: summed with its own checksum, a packet gives
    /// all ones.
    fn is_whole(packet: &[u8]) -> bool {
        let cut = Superframe { transport: IP + 20, payload: 0, size: 1 };
        let length = usize::from(u16::from_be_bytes([packet[IP + 2], packet[IP + 3]]));
        let is_zero = |sum| matches!(complement(sum), [0xff, 0xff]);
        length == packet.len() - IP
            && is_zero(sum(&packet[IP..IP + 20]))
            && is_zero(sum(&cut.pseudo_header(packet)) + sum(&packet[IP + 20..]))
    }

    fn payload(bytes: usize) -> Vec<u8> {
        (0..bytes).map(|i| (i * 31 + i / 256) as u8).collect()
    }

    #[test]
    fn the_sum_is_that_of_the_standards_example() {
        // RFC 1071 §3: 0001 f203 f4f5 f6f7 sum up to ddf2.
        let sum = sum(&[0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7]);
        assert_eq!(complement(sum), [!0xdd, !0xf2]);
    }

    #[test]
    fn an_unfinished_packet_gets_its_checksum() {
        for (protocol, bytes) in [(17, 0), (17, 33), (TCP, 1), (TCP, 1400)] {
            let received = unfinished(protocol, &payload(bytes), 0, 0);
            let packets = packets(&received);
            assert_eq!(packets.len(), 1);
            assert!(!is_whole(&received[OFFLOAD_BYTES..]));
            assert!(is_whole(&packets[0]), "protocol {protocol}, {bytes} bytes");
        }
    }

    #[test]
    fn a_superframe_becomes_packets_that_each_stand_alone() {
        let sent = payload(3001);
        let packets = packets(&unfinished(TCP, &sent, SUPERFRAME_TCP4 | WITH_ECN, 1448));
        let start = IP + 20 + TCP_HEADER;
        assert_eq!(packets.iter().map(|p| p.len() - start).collect::<Vec<_>>(), [1448, 1448, 105]);
        assert!(packets.iter().all(|packet| is_whole(packet)));
        assert_eq!(packets.iter().flat_map(|p| &p[start..]).copied().collect::<Vec<_>>(), sent);
        let number = |p: &[u8]| u32::from_be_bytes(p[IP + 24..IP + 28].try_into().unwrap());
        let numbers: Vec<u32> = packets.iter().map(|packet| number(packet)).collect();
        assert_eq!(numbers, [u32::MAX, 1447, 2895], "sequence numbers must wrap around");
        let flags: Vec<u8> = packets.iter().map(|packet| packet[IP + 33]).collect();
        assert_eq!(
            flags,
            [0x90, 0x10, 0x19],
            "only the first packet may have CWR, and only the last PSH and FIN"
        );
    }

    #[test]
    fn neighbours_travel_as_a_superframe_of_the_same_packets() {
        let received = unfinished(TCP, &payload(5001), SUPERFRAME_TCP4 | WITH_ECN, 1000);
        let (frame, alone) = (Frame::parse(&received).unwrap(), packets(&received));
        assert!(frame.can_join());
        for (first, end) in [(0, 2), (1, 4), (3, 6), (0, 6)] {
            let mut joined = Vec::new();
            frame.write(first..end, &mut joined);
            assert_eq!(packets(&joined), alone[first..end], "{first} to {end}");
        }
        let mut all = Vec::new();
        frame.write(0..6, &mut all);
        assert_eq!(all, received, "a superframe without faults must not change");
    }

    #[test]
    fn datagrams_sent_together_part_again() {
        let packets = packets(&unfinished(17, &payload(250), SUPERFRAME_UDP, 100));
        assert_eq!(packets.iter().map(|p| p.len() - IP - 28).collect::<Vec<_>>(), [100, 100, 50]);
        assert!(packets.iter().all(|packet| is_whole(packet)));
        assert_eq!(packets[2][IP + 24..IP + 26], [0, 58]);
    }

    #[test]
    fn a_turned_bit_shows_in_a_checksum() {
        let packet = packets(&unfinished(TCP, &payload(60), 0, 0)).remove(0);
        for bit in IP * 8..packet.len() * 8 {
            let mut broken = packet.clone();
            broken[bit / 8] ^= 1 << (bit % 8);
            assert!(!is_whole(&broken), "bit {bit}");
        }
    }

    #[test]
    fn what_is_no_whole_packet_is_refused() {
        let whole = unfinished(TCP, &[], SUPERFRAME_TCP4, 1448);
        for length in 0..whole.len() {
            assert!(Frame::parse(&whole[..length]).is_none(), "{length} bytes");
        }
        assert!(Frame::parse(&unfinished(TCP, &[1], SUPERFRAME_TCP4, 0)).is_none());
    }
}
