//! Faults of a node's disk: data lost for good, writes without an fsync lost, errors, a full or
//! slow disk, damaged files, and crashes between file operations.
//!
//! ```text
//! node at work   FaultyDisk ── each operation ──► the system's files
//!                    │  ▲
//!     Hits ◄─────────┘  └── Orders                errors, slow syncs, a sudden end, while it runs
//!                    └────► Ledger                changes that no fsync has made durable yet
//! any server     MountedDisk does the same behind a mounted file system
//!
//! node is down   lose_power(data)  ◄── Ledger     undoes these changes
//!                corrupt, erase, mirror           changes or deletes durable data
//! ```
//!
//! | type | file | purpose |
//! |---|---|---|
//! | `DataDirectory` | `directory.rs` | makes every change to a stopped node's files, within the run |
//! | [`DataSize`] | `erase.rs` | data deleted for good |
//! | [`FaultyDisk`] | `faulty.rs` | the file system of a node under test |
//! | `MountedDisk` | `mounted/` | the file system of any other server, through FUSE |
//! | [`DiskFaultSettings`], [`DiskFaultCounts`] | `orders.rs`, `checked_numbers.rs` | which operations are to fail, and how many did |
//! | `Ledger`, `UnsyncedChanges` | `ledger.rs`, `book.rs` | changes that are not synced, and how to undo them |
//! | `Power` | `power.rs` | interrupts fsyncs at a power loss |
//! | [`Remains`] | `survival.rs` | which states a power loss can leave of a file |
//! | [`Lost`] | `power_loss.rs`, `rewind.rs` | what a power loss discarded |
//! | [`recording::Recording`] | `recording/` | the operations of a mounted disk, and every state that they can leave |
//! | [`Damage`] | `corruption.rs` | flipped bits and truncated files |
//!
//! Every fault returns what it did in numbers, because a fault without an effect proves nothing.

mod book;
mod checked_numbers;
mod copy;
mod corruption;
mod directory;
mod erase;
mod faulty;
mod faulty_file;
mod ledger;
mod mounted;
mod orders;
mod pattern;
mod point;
mod power;
mod power_loss;
pub mod recording;
mod rewind;
mod survival;

pub use corruption::{CorruptionMode, Damage, Decay, corrupt};
pub use directory::{DataDirectory, RestoredState};
pub use erase::{DataSize, count_entries, erase, measure};
pub use faulty::FaultyDisk;
pub use mounted::{MountedDisk, Observer, Trace};
pub use orders::{DiskFaultCounts, DiskFaultSettings};
use pattern::glob;
pub use pattern::{Breakpoint, FileOperation, FilePattern};
pub use point::Point;
pub use power::Outage;
pub use power_loss::{LossReport, Lost, lose_power};
pub use survival::Remains;

/// Whether this user may open the FUSE device, which a mounted disk needs.
pub fn has_fuse() -> bool {
    std::fs::File::options().read(true).write(true).open("/dev/fuse").is_ok()
}
