//! `schism check --pictures`: draws each counterexample (the operations that prove an anomaly) as an SVG file.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use checker::{Finding, History};
use itertools::Itertools as _;
use store_cli::OutputGuard;

/// Writes the pictures, numbered by time, and returns their count. `guard` refuses to overwrite other files.
pub(super) fn draw(
    history: &History,
    findings: &[Finding],
    directory: &Path,
    guard: &OutputGuard,
) -> Result<usize> {
    let name = directory.display();
    fs::create_dir_all(directory).with_context(|| format!("failed to create {name}"))?;
    let (faults, mut drawn) = (history.faults(), 0);
    let anomalies = findings.iter().flat_map(|finding| &finding.anomalies);
    for anomaly in anomalies.sorted_by_key(|anomaly| anomaly.occurred_at()) {
        let Some(picture) = results::counterexample_svg(anomaly, &faults) else { continue };
        drawn += 1;
        let file = directory.join(format!("{drawn}-{}.svg", anomaly.name.replace([' ', '/'], "-")));
        let is_picture = || fs::read(&file).is_ok_and(|bytes| bytes.starts_with(b"<svg"));
        guard.check_overwrite("--pictures", &file, "a picture", is_picture)?;
        fs::write(&file, secrets::mask(&picture))
            .with_context(|| format!("failed to write {}", file.display()))?;
    }
    Ok(drawn)
}
