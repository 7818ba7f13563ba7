//! What a parser skipped or could not interpret in the file of a history.

/// What a parser skipped or could not interpret.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct InputReport {
    /// What was corrected or left out, each with its line number.
    pub warnings: Vec<String>,
    /// The warning that says where the file ends too early. The lost events may have shown a violation.
    pub truncation: Option<String>,
    /// The fields of acknowledged operations in JSON that have no meaning for schism, sorted by name.
    pub ignored_fields: Vec<IgnoredField>,
    /// Whether those are only the fields at the beginning of the file. `format::ignored_fields` finds all.
    pub has_unexamined_fields: bool,
}

/// A field of a JSON history that has no meaning for schism.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IgnoredField {
    /// Its name.
    pub name: String,
    /// The first line that has it, from one.
    pub line: usize,
    /// Whether it may hold an operation's outcome, result or key. A violation is then not certain.
    pub is_ambiguous: bool,
}

impl InputReport {
    /// Records that the file ends too early.
    pub(crate) fn truncate(&mut self, warning: String) {
        self.truncation = Some(warning.clone());
        self.warnings.push(warning);
    }
}
