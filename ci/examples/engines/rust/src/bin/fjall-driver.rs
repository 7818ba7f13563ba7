//! Drives fjall, with an fsync of the journal after each batch.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use drivers::{Engine, Rows};
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};

struct Fjall {
    keyspace: Keyspace,
    database: Database,
}

impl Engine for Fjall {
    fn open(directory: &Path) -> Result<Self> {
        let database = Database::builder(directory).open()?;
        let keyspace = database.keyspace("rows", KeyspaceCreateOptions::default)?;
        Ok(Self { keyspace, database })
    }

    fn read(&self) -> Result<Rows> {
        let rows = self.keyspace.iter().map(|row| {
            let (key, value) = row.into_inner()?;
            Ok((key[0], value.to_vec()))
        });
        rows.collect()
    }

    fn commit(&self, rows: Rows) -> Result<()> {
        let mut batch = self.database.batch();
        for (key, value) in rows {
            batch.insert(&self.keyspace, [key], value);
        }
        batch.commit()?;
        Ok(self.database.persist(PersistMode::SyncAll)?)
    }

    fn maintain(&mut self) -> Result<()> {
        Ok(self.keyspace.rotate_memtable_and_wait()?)
    }
}

fn main() -> ExitCode {
    drivers::main::<Fjall>()
}
