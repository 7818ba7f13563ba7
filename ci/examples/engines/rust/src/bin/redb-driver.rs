//! Drives redb with its default durability.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use drivers::{Engine, Rows};
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition, TableError};

const TABLE: TableDefinition<u8, &[u8]> = TableDefinition::new("rows");

struct Redb(Database);

impl Engine for Redb {
    fn open(directory: &Path) -> Result<Self> {
        Ok(Self(Database::create(directory.join("db"))?))
    }

    fn read(&self) -> Result<Rows> {
        let table = match self.0.begin_read()?.open_table(TABLE) {
            Err(TableError::TableDoesNotExist(_)) => return Ok(Rows::new()),
            table => table?,
        };
        let rows = table.iter()?.map(|row| {
            let (key, value) = row?;
            Ok((key.value(), value.value().to_vec()))
        });
        rows.collect()
    }

    fn commit(&self, rows: Rows) -> Result<()> {
        let transaction = self.0.begin_write()?;
        for (key, value) in rows {
            transaction.open_table(TABLE)?.insert(key, value.as_slice())?;
        }
        Ok(transaction.commit()?)
    }

    fn maintain(&mut self) -> Result<()> {
        self.0.compact(redb::CompactionMode::default())?;
        Ok(())
    }
}

fn main() -> ExitCode {
    drivers::main::<Redb>()
}
