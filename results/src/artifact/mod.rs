//! Keeps secrets out of the results that leave this machine.
//!
//! | a file that holds a secret | is |
//! |---|---|
//! | a log or a report | masked |
//! | any other: a history, data, a recording | never altered, but withheld from uploads and bundles |
//!
//! A data directory or a recording is withheld as a whole, because a part of one could give another verdict.

mod inventory;
mod layout;
mod screen;
mod upload;

pub use self::inventory::{
    has_withheld_files, record_private_copy, record_token, with_withheld_files,
};
pub use self::layout::is_masked;
pub use self::screen::{SecretScanner, seal, seal_with_data};
pub use self::upload::{Withheld, withhold};
