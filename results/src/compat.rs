//! Deprecated names that keep programs written against earlier releases compiling.
//!
//! `cargo ci semver` checks that none is missing. `ci/semver-exceptions.txt` lists the changes that
//! an alias cannot undo.

#![expect(non_upper_case_globals, reason = "constants replace renamed variants")]

use checker::{Anomaly, FaultWindow};

use crate::batch::Status;
use crate::report::picture::witness_svg;
use crate::text::plain::Style;

#[doc(hidden)]
#[deprecated = "use `witness_svg`"]
pub fn witness_picture(anomaly: &Anomaly, faults: &[FaultWindow]) -> Option<String> {
    witness_svg(anomaly, faults)
}

#[doc(hidden)]
#[deprecated = "use `Style`"]
pub type Paint = Style;

impl Style {
    #[doc(hidden)]
    #[deprecated = "use `Style::PLAIN`"]
    pub const Plain: Style = Style::PLAIN;

    #[doc(hidden)]
    #[deprecated = "use `Style::PLAIN.coloured()`"]
    pub const Ansi: Style = Style::PLAIN.coloured();
}

impl Status {
    #[doc(hidden)]
    #[deprecated = "lacks `Known` and `Passed`; use `Status::IN_ORDER`"]
    pub const ALL: [Status; 7] = [
        Status::Invalid,
        Status::Error,
        Status::Unknown,
        Status::CutShort,
        Status::NotStarted,
        Status::Missing,
        Status::Valid,
    ];
}

#[cfg(test)]
#[expect(deprecated, reason = "tests the deprecated names")]
mod tests {
    use crate::Paint;

    #[test]
    fn only_ansi_paint_emits_escape_sequences() {
        assert_eq!(Paint::Plain.bold("a"), "a");
        assert_eq!(Paint::Ansi.bold("a"), "\u{1b}[1ma\u{1b}[0m");
    }
}
