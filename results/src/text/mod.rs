//! Text formatting that all reports share: numbers, tables, colours and escaping.

pub(crate) mod columns;
pub mod gaps;
pub(crate) mod markdown;
pub(crate) mod plain;
pub mod printable;
pub(crate) mod quantity;
pub(crate) mod shell;
pub(crate) mod table;
pub(crate) mod transaction;
pub(crate) mod wording;

/// Follows the error for an unknown command, option, key or name.
pub const UPGRADE_HELP: &str = "if this worked before an upgrade, see CHANGELOG.md";
