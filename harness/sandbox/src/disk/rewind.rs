//! Restores the durable content of a file, and reapplies the changes that survive.
//!
//! The file holds its newest bytes, and each change holds the bytes it overwrote. Changes are
//! undone from the newest to the oldest. Before a surviving change is undone, its bytes are read
//! from the file; at the end they are written again, from the oldest to the newest. A change that
//! was recorded but never made is undone and reapplied without any effect.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use super::book::{FileChange, Undo, What};
use super::survival::{Kept, Survival};

enum Redo {
    Write { offset: u64, bytes: Vec<u8> },
    Length(u64),
}

/// Undoes `changes`, which are ordered from the oldest on, and reapplies what survives of each.
pub(super) fn rewind(file: &File, changes: &[FileChange], survival: &Survival) -> io::Result<()> {
    let mut again = Vec::new();
    for (change, kept) in changes.iter().zip(&survival.kept).rev() {
        match kept {
            Kept::Nothing => {}
            Kept::Length => again.push(Redo::Length(file.metadata()?.len())),
            Kept::Zeros(ranges) => again.extend(ranges.iter().map(|it| Redo::Write {
                offset: it.start,
                bytes: vec![0; (it.end - it.start) as usize],
            })),
            Kept::Bytes(ranges) => {
                for range in ranges {
                    let mut bytes = vec![0; (range.end - range.start) as usize];
                    file.read_exact_at(&mut bytes, range.start)?;
                    again.push(Redo::Write { offset: range.start, bytes });
                }
            }
        }
        take_back(file, &change.undo)?;
    }
    for redo in again.into_iter().rev() {
        match redo {
            Redo::Write { offset, bytes } => file.write_all_at(&bytes, offset)?,
            Redo::Length(length) => file.set_len(length)?,
        }
    }
    file.set_len(survival.length)
}

fn take_back(file: &File, undo: &Undo) -> io::Result<()> {
    let old = &undo.old;
    match undo.what {
        What::Write { offset, bytes } => {
            let over = undo.length.saturating_sub(offset).min(bytes);
            let mut before = old.clone();
            before.resize(usize::try_from(over).expect("a write was in memory before"), 0);
            file.write_all_at(&before, offset)?;
            file.set_len(undo.length)
        }
        What::Length(length) => {
            file.set_len(undo.length)?;
            file.write_all_at(old, length)?;
            undo.beyond_holes
                .iter()
                .try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))
        }
    }
}
