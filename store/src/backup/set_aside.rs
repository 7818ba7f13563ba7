//! Writes records that a node cannot keep to a file in its data directory, as commands that restore them.
//!
//! ```text
//! redis-cli -p PORT --pipe < DIR/set-aside-1766268000000000.resp
//! ```

use bytes::{Bytes, BytesMut};
use resp::encode_request;

use crate::replication::replica::ReplicaError;
use crate::replication::version::Record;
use crate::storage::lsm::Lsm;

/// Commands are written to the file once they have this size.
pub(crate) const BUFFER_BYTES: usize = 64 * 1024;

/// Receives a key and its record.
pub(crate) type Visit<'a> = &'a mut dyn FnMut(&Bytes, Record) -> Result<(), ReplicaError>;

/// Publishes `set-aside-NAME.resp` with the commands that restore the values which `scan` visits.
pub(crate) fn write_commands(
    engine: &Lsm,
    name: &str,
    what: &str,
    scan: impl FnOnce(Visit<'_>) -> Result<(), ReplicaError>,
) -> Result<(), ReplicaError> {
    let name = format!("set-aside-{name}.resp");
    let (mut records, mut buffer) = (0_u64, BytesMut::new());
    engine.tree().with_directory(|directory| {
        directory.publish_in_parts(&directory.path().join(&name), |file| {
            scan(&mut |key, record| {
                let values = record.values();
                if !values.is_empty() {
                    // A key that has a value by then keeps it.
                    let command = match record.lifetime().expires_ms {
                        Some(ms) => vec!["KV.RESTOREAT".into(), key.clone(), ms.to_string().into()],
                        None => vec!["KV.RESTORE".into(), key.clone()],
                    };
                    let words = [command, values].concat();
                    encode_request(&words, &mut buffer);
                    records += 1;
                }
                if buffer.len() >= BUFFER_BYTES {
                    file.append(&buffer.split())?;
                }
                Ok(())
            })?;
            file.append(&buffer).map_err(ReplicaError::from)
        })
    })?;
    tracing::warn!(records, "{what} are set aside in {name}; `redis-cli --pipe` restores them");
    Ok(())
}
