//! Writes and verifies certificates for `schism check`, and draws witnesses.

use std::path::Path;

use anyhow::{Context, Result};
use checker::certificate::{Certificate, Claim, OfKey, verify};
use checker::{Finding, History, Property, Terms, Verdict};

use crate::cli::print_error;

/// Writes a certificate for the verdict on `promise` to `path`.
pub(super) fn certify(
    history: &History,
    promise: Property,
    terms: &Terms,
    findings: &[Finding],
    path: &Path,
) -> Result<()> {
    let certificate =
        promise.certificate(history, terms).context("no certificate exists for this property")?;
    if let [OfKey { key: None, claim: Claim::Unknown { why }, .. }] = &certificate.keys[..] {
        print_error(&format!("warning: the certificate proves nothing about {promise}: {why}"));
    }
    let implied = checker::selection::implied_checker(history, promise, terms).map(|it| it.name());
    let mut violations = findings.iter().filter(|it| it.verdict() == Verdict::Invalid);
    let is_violated =
        violations.any(|it| it.checker == promise.name() || implied == Some(&it.checker));
    anyhow::ensure!(
        !is_violated || certificate.keys.iter().any(|it| !matches!(it.claim, Claim::Valid { .. })),
        "no certificate exists for this violation: it depends on mismatches or final values, which only the run's workload checks, or on etcd's model"
    );
    let text = serde_json::to_vec(&certificate).context("failed to write a certificate")?;
    std::fs::write(path, text).with_context(|| format!("failed to write {}", path.display()))
}

/// Verifies the certificate at `path`. Returns the promise, and the verdict that it proves for `history`.
pub(super) fn verified(history: &History, path: &Path) -> Result<(Property, Verdict)> {
    let name = path.display();
    let text = decoding::read(path).with_context(|| format!("failed to read {name}"))?;
    let certificate: Certificate = serde_json::from_slice(&text)
        .with_context(|| format!("failed to read {name} as a certificate"))?;
    let verdict = verify(history, &certificate)
        .with_context(|| format!("{name} proves nothing about this history"))?;
    if verdict == Verdict::Valid
        && let Some(idle) = checker::selection::inactivity(history, &[certificate.property]).first()
    {
        print_error(&format!("warning: {}", idle.summary));
        return Ok((certificate.property, idle.verdict()));
    }
    Ok((certificate.property, verdict))
}

/// Draws the witness of each anomaly as an SVG file in `directory`. Returns the number of files.
pub(super) fn draw(history: &History, findings: &[Finding], directory: &Path) -> Result<usize> {
    let name = directory.display();
    std::fs::create_dir_all(directory).with_context(|| format!("failed to create {name}"))?;
    let (faults, mut drawn) = (history.faults(), 0);
    for anomaly in findings.iter().flat_map(|finding| &finding.anomalies) {
        if let Some(picture) = results::witness_svg(anomaly, &faults) {
            drawn += 1;
            let file =
                directory.join(format!("{drawn}-{}.svg", anomaly.name.replace([' ', '/'], "-")));
            std::fs::write(&file, secrets::mask(&picture))
                .with_context(|| format!("failed to write {}", file.display()))?;
        }
    }
    Ok(drawn)
}
