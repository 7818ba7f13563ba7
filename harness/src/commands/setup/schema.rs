//! `schism schema`: prints the JSON schema of suites.

use store_cli::Failure;

use crate::output::print_text;

pub(crate) const EXAMPLE: &str = "\
Example:
  schism schema > suite.schema.json

Editors with yaml-language-server use it for a suite beside that file whose first line is:
  # yaml-language-server: $schema=suite.schema.json";

pub(crate) fn schema() -> Result<u8, Failure> {
    print_text(&format!("{:#}", plan::schema::schema())).map(|()| 0)
}
