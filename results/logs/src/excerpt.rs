//! Quotes the start or the end of a log, without colours and secrets.

use std::fs::File;
use std::io;
use std::path::Path;

use crate::LogReader;

/// Returns at most the first `bytes` of a log.
pub fn head(path: &Path, bytes: u64) -> io::Result<String> {
    let mut text = read_to(LogReader::new(File::open(path)?), bytes)?;
    text.truncate(text.floor_char_boundary(bytes as usize));
    Ok(text)
}

/// Returns at most the last `bytes` of a log.
pub fn tail(path: &Path, bytes: u64) -> io::Result<String> {
    tail_of(File::open(path)?, 0, bytes)
}

/// Returns at most the last `bytes` that were written since the log had the length `start`.
pub fn tail_of(log: File, start: u64, bytes: u64) -> io::Result<String> {
    let length = log.metadata()?.len();
    let mut reader = LogReader::new(log);
    // The process may have truncated the log.
    reader.seek(if start > length { 0 } else { start })?;
    reader.skip_to_line_at(length.saturating_sub(bytes))?;
    let mut text = read_to(reader, length)?;
    Ok(text.split_off(text.ceil_char_boundary(text.len().saturating_sub(bytes as usize))))
}

/// Returns the last line that is not blank, or the end of a long one.
pub fn last_line(path: &Path) -> Option<String> {
    tail(path, 4096).ok()?.lines().rfind(|line| !line.trim().is_empty()).map(str::to_owned)
}

/// Reads and masks whole lines, because a secret that was cut would not be recognized.
fn read_to(mut reader: LogReader, end: u64) -> io::Result<String> {
    let mut text = String::new();
    while reader.offset() < end
        && let Some(line) = reader.next().transpose()?
    {
        text += &line.text;
        text.extend(line.is_end.then_some('\n'));
    }
    Ok(secrets::mask(&text))
}
