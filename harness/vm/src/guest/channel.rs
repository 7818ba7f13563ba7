//! The guest's end of the channel to the host.

use std::sync::{Mutex, PoisonError};

use anyhow::Result;

use super::hardware::{SharedMemory, ring_doorbell};
use crate::protocol::{Memory, Reply, Request};

pub(super) struct Channel(Mutex<SharedMemory>);

impl Channel {
    pub(super) fn open() -> Result<Channel> {
        Ok(Channel(Mutex::new(SharedMemory::map()?)))
    }

    /// Returns the reply and its data.
    pub(super) fn call(&self, request: &Request, data: &[u8]) -> Result<(Reply, Vec<u8>)> {
        let memory = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        memory.write_frame(&serde_json::to_vec(request)?, data)?;
        ring_doorbell()?;
        let frame = memory.read_frame()?;
        Ok((serde_json::from_slice(&frame.message)?, frame.data))
    }
}
