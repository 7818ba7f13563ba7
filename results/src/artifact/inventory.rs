//! The file `withheld.json` of a run, version 1. It lets a later command withhold files without knowing their secrets.
//!
//! ```text
//! { "version": 1, "secrets": { "history.jsonl": "API_KEY" }, "private-copies": ["volumes/shop"],
//!   "complete-copy": "/home/me/shop/runs/withheld/TIME/shop/seed-1" }
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::report::files::load;
use crate::write_atomically;

pub(super) const FILE: &str = "withheld.json";
const VERSION: u32 = 1;

/// Paths in the run are relative.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Inventory {
    version: u32,
    /// The name of a secret in each of these files and directories.
    pub(super) secrets: BTreeMap<PathBuf, String>,
    /// Copies of the user's own files, which may hold secrets that are not known.
    pub(super) private_copies: BTreeSet<PathBuf>,
    /// The name of an exported token, until the only process that knows its value has sealed the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) unsealed_token: Option<String>,
    /// Where the run is with all its files, if some were withheld here.
    pub(super) complete_copy: Option<PathBuf>,
}

impl Inventory {
    pub(super) fn load(run: &Path) -> io::Result<Inventory> {
        let path = run.join(FILE);
        if !path.exists() {
            return Ok(Inventory { version: VERSION, ..Inventory::default() });
        }
        let inventory: Inventory = load(&path).map_err(io::Error::other)?;
        if inventory.version != VERSION {
            return Err(io::Error::other(format!("{} needs a newer schism", path.display())));
        }
        Ok(inventory)
    }

    pub(super) fn save(&self, run: &Path) -> io::Result<()> {
        write_atomically(&run.join(FILE), &serde_json::to_vec_pretty(self)?)
            .map_err(io::Error::other)
    }
}

/// Records that `path` gets copies of the user's own files, if it is in `run`.
pub fn record_private_copy(run: &Path, path: &Path) -> io::Result<()> {
    let mut inventory = Inventory::load(run)?;
    let is_new = path.strip_prefix(run).is_ok_and(|it| inventory.private_copies.insert(it.into()));
    if is_new && run.is_dir() { inventory.save(run) } else { Ok(()) }
}

/// Records that any file of `run` may hold the token `name`, until [`super::seal_with_data`] has searched them.
#[doc(hidden)]
pub fn record_token(run: &Path, name: &str) -> io::Result<()> {
    Inventory { unsealed_token: Some(name.to_owned()), ..Inventory::load(run)? }.save(run)
}

/// Returns the directory on this machine that also has the withheld files of `run`, or else `run`.
pub fn with_withheld_files(run: &Path) -> PathBuf {
    let copy = Inventory::load(run).ok().and_then(|it| it.complete_copy);
    copy.filter(|it| it.is_dir()).unwrap_or_else(|| run.to_owned())
}

/// Whether files were moved out of `run`.
pub fn has_withheld_files(run: &Path) -> bool {
    Inventory::load(run).is_ok_and(|it| it.complete_copy.is_some())
}
