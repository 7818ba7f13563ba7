//! Deprecated names that keep programs written against commit f72168b compiling.
//!
//! `cargo ci semver` checks that none is missing. `ci/semver-exceptions.txt` lists the changes that
//! an alias cannot undo.

use crate::trouble::Trouble;

/// Former items of [`crate::elements`], which re-exports them.
pub(crate) mod in_elements {
    #[doc(hidden)]
    #[deprecated = "use `UNREADABLE`"]
    pub const ALIEN: i64 = crate::elements::UNREADABLE;
}

impl Trouble {
    #[doc(hidden)]
    #[deprecated = "use `can_continue`"]
    pub fn leaves_in_step(&self) -> bool {
        self.can_continue()
    }
}
