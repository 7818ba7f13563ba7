//! The table of reasons, from which `docs/reference/unknown.md` is generated.
//!
//! Causes that share a remedy share a row. Reports print `remedy`, and only the manual prints `cases`. Names are
//! recorded in histories and results, so they never change. Each section is a macro that adds its rows
//! and calls the next one.

use crate::gaps::gap::GapKind;

macro_rules! reasons {
    ($($section:literal {
        $($variant:ident $name:literal {
            kind: $kind:ident, meaning: $meaning:literal, $(cases: $cases:literal,)? remedy: $remedy:literal,
        })*
    })*) => {
        /// The name of a gap: why a result is unknown.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Reason {
            $($(#[doc = $meaning] $variant,)*)*
        }

        impl Reason {
            /// Every reason, in the order of the manual.
            pub const ALL: &[Reason] = &[$($(Reason::$variant,)*)*];

            /// Returns the stable name, such as `no-final-read`.
            pub fn name(self) -> &'static str {
                match self { $($(Reason::$variant => $name,)*)* }
            }

            /// Returns whether something went wrong, or was not done.
            pub fn kind(self) -> GapKind {
                match self { $($(Reason::$variant => GapKind::$kind,)*)* }
            }

            /// Returns a sentence that defines it.
            pub fn meaning(self) -> &'static str {
                match self { $($(Reason::$variant => $meaning,)*)* }
            }

            /// Returns what a user can do to get a verdict.
            pub fn remedy(self) -> &'static str {
                match self { $($(Reason::$variant => $remedy,)*)* }
            }

            /// Returns the manual's further cases and limits, which may be empty.
            #[doc(hidden)]
            pub fn cases(self) -> &'static str {
                match self { $($(Reason::$variant => concat!($($cases)?),)*)* }
            }

            /// Returns the heading under which the manual lists it.
            #[doc(hidden)]
            pub fn section(self) -> &'static str {
                match self { $($(Reason::$variant => $section,)*)* }
            }
        }
    };
}

with_runs! {}
