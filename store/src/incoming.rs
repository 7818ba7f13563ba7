//! Reserves buffer space for data that arrives on a connection.

use bytes::BytesMut;

/// Enough space for what usually arrives at once.
const SPARE_BYTES: usize = 4 << 10;
/// Space that is reserved if less than [`SPARE_BYTES`] is left.
pub(crate) const ROOM_BYTES: usize = 16 << 10;

/// Reserves space in `buffer` for the next read if little is left. Data read before is usually
/// still referenced, so the space is a new allocation; making one for each read would cost as much
/// as a small request.
pub(crate) fn make_room(buffer: &mut BytesMut) {
    if buffer.capacity() - buffer.len() < SPARE_BYTES {
        buffer.reserve(ROOM_BYTES);
    }
}
