//! Reads and encodes the files from which reports are rendered.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use checker::{History, HistoryError};
use serde::Serialize;

use super::junit::JunitError;
use super::latency_log::LatencyLogError;
use crate::directory::{DirectoryError, read, refused};

/// An error while reading or writing the files of a run. The message continues "failed to …".
#[derive(Debug, thiserror::Error)]
pub enum RenderError {
    /// An error of the file system.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The history could not be parsed.
    #[error("read {path}: {source}")]
    History {
        /// The file.
        path: String,
        /// The error of the parser.
        source: HistoryError,
    },
    /// A JSON file could not be parsed.
    #[error("read {path}: {source}")]
    Json {
        /// The file.
        path: String,
        /// The error of the parser.
        source: serde_json::Error,
    },
    /// An HTML page could not be rendered.
    #[error("render a page: {0}")]
    Page(#[from] askama::Error),
    /// The JUnit report could not be encoded.
    #[error(transparent)]
    Junit(#[from] JunitError),
    /// The latency log could not be encoded.
    #[error(transparent)]
    LatencyLog(#[from] LatencyLogError),
}

/// Reads the history at `path`.
pub fn load_history(path: &Path) -> Result<History, RenderError> {
    let file = File::open(path).map_err(|source| refused("read", path, source))?;
    History::parse(BufReader::new(decoding::decode(file))).map_err(|error| match error {
        HistoryError::Read { source, .. } if source.raw_os_error().is_some() => {
            refused("read", path, source).into()
        }
        source => RenderError::History { path: path.display().to_string(), source },
    })
}

pub(crate) fn load<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, RenderError> {
    serde_json::from_slice(&read(path)?)
        .map_err(|source| RenderError::Json { path: path.display().to_string(), source })
}

pub(crate) fn json<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = serde_json::to_vec_pretty(value).expect("maps have text as keys");
    bytes.push(b'\n');
    bytes
}
