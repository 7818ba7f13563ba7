//! The variables that the setup of a cluster exports, such as a token.
//!
//! They extend the environment of the run's process, which has threads and so cannot call `setenv`. They are kept only
//! in memory, and count as secrets.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Lists the exported names, separated by spaces, so that they can be passed into a container.
const NAMES_VARIABLE: &str = "SCHISM_EXPORTED";

fn variables() -> MutexGuard<'static, BTreeMap<String, String>> {
    static VARIABLES: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());
    VARIABLES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Passes a variable to the nodes, commands and clients that start from now on.
pub fn set(name: &str, value: &str) {
    secrets::add_secret(name, value);
    variables().insert(name.to_owned(), value.to_owned());
}

/// Forgets the variables of an earlier cluster.
pub fn clear() {
    variables().clear();
}

/// Returns what to add to the environment of a child process.
pub fn environment() -> BTreeMap<String, String> {
    let mut environment = variables().clone();
    let names: Vec<_> = environment.keys().cloned().collect();
    if !names.is_empty() {
        environment.insert(NAMES_VARIABLE.to_owned(), names.join(" "));
    }
    environment
}
