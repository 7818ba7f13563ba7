//! Implements [`Host`], through which the crate `store-cli` prints output without depending on the harness.

use std::io::Read;

use store_cli::{Failure, Host};

use crate::output::{print_error, print_text};

pub(crate) struct StoreHost;

impl Host for StoreHost {
    fn print(&self, text: &str) -> Result<(), Failure> {
        print_text(text)
    }

    fn print_error(&self, text: &str) {
        print_error(text);
    }

    fn align_columns(&self, rows: &[Vec<String>]) -> String {
        results::align_columns(/* indent */ "", rows, /* right-aligned columns */ 0..0)
    }

    /// Splits a node's raw output into lines of text, as logs show them. Stops at the first read error.
    fn log_lines(&self, output: Box<dyn Read>) -> Box<dyn Iterator<Item = String>> {
        Box::new(logs::LogReader::new(output).map_while(Result::ok).map(|line| line.text))
    }
}
