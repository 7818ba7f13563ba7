//! The cause of a saved state: as a report in `cause.txt`, and as data in `cause.json`.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::Result;
use checker::{Anomaly, Finding};
use itertools::Itertools as _;
use results::write_report;
use serde::{Deserialize, Serialize};

use crate::{Outcome, Symptom, SymptomKind, migration};

pub(super) const FILE: &str = "cause.txt";
pub(super) const FIELDS_FILE: &str = "cause.json";
const BYTES_MAX: u64 = 1 << 20;

/// Why a saved state has failed.
#[derive(Debug)]
pub struct SavedCause {
    /// The heading, the crash point, the losses and the result.
    pub text: String,
    fields: CauseFields,
}

/// The contents of `cause.json`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CauseFields {
    pub(crate) heading: String,
    pub(crate) result: String,
}

impl SavedCause {
    pub(crate) fn write(directory: &Path, text: &str, heading: String, result: &str) -> Result<()> {
        let fields = CauseFields { heading, result: result.to_owned() };
        write_report(&directory.join(FIELDS_FILE), &serde_json::to_vec(&fields)?)?;
        Ok(write_report(&directory.join(FILE), text.as_bytes())?)
    }

    /// Reads the cause in `directory`. A state can be checked without it.
    pub fn read(directory: &Path) -> SavedCause {
        let [text, fields] = [FILE, FIELDS_FILE].map(|name| {
            let mut text = String::new();
            let _ = File::open(directory.join(name))
                .and_then(|it| it.take(BYTES_MAX).read_to_string(&mut text));
            text
        });
        // The command names a path that may be gone.
        let text = text.lines().take_while(|it| !it.starts_with("  Repeat ")).join("\n");
        let fields =
            serde_json::from_str(&fields).unwrap_or_else(|_| migration::cause_fields(&text));
        SavedCause { text, fields }
    }

    /// Returns how the state failed when it was saved.
    pub fn symptom(&self) -> Symptom {
        let summary = self.fields.result.clone();
        Symptom {
            kind: SymptomKind::Violation,
            summary,
            detail: String::new(),
            is_wrong_data: false,
        }
    }

    /// Whether `symptom` is the saved one, apart from its numbers.
    pub fn has_symptom(&self, symptom: &Symptom) -> bool {
        self.symptom().signature() == symptom.signature()
    }

    /// Returns the finding on a check of the state.
    pub fn finding(&self, outcome: &Outcome) -> Finding {
        let summary = outcome.as_ref().map_or("the program has recovered", |it| &it.summary);
        let finding = Finding::new("crash-consistency", summary);
        match outcome.as_ref().map(|it| it.kind) {
            None | Some(SymptomKind::Detected) => finding,
            Some(SymptomKind::Undecided(reason)) => {
                finding.with_undecided([reason.because(summary)])
            }
            Some(SymptomKind::Violation | SymptomKind::Timeout) => {
                let anomaly =
                    Anomaly::named(&self.fields.heading, None, Vec::new(), summary.to_owned());
                finding.with_anomalies(vec![anomaly])
            }
        }
    }
}
