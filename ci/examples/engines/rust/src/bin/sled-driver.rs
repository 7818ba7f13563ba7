//! Drives sled, with a flush after each batch.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use drivers::{Engine, Rows};

struct Sled(sled::Db);

impl Engine for Sled {
    fn open(directory: &Path) -> Result<Self> {
        Ok(Self(sled::open(directory)?))
    }

    fn read(&self) -> Result<Rows> {
        let rows = self.0.iter().map(|row| {
            let (key, value) = row?;
            Ok((key[0], value.to_vec()))
        });
        rows.collect()
    }

    fn commit(&self, rows: Rows) -> Result<()> {
        let mut batch = sled::Batch::default();
        for (key, value) in rows {
            batch.insert(&[key], value);
        }
        self.0.apply_batch(batch)?;
        self.0.flush()?;
        Ok(())
    }
}

fn main() -> ExitCode {
    drivers::main::<Sled>()
}
