//! `schism check --certificate` and `--verify`. A certificate is a JSON proof of the verdict on one property. Verifying
//! it is cheaper than checking. It has one *claim* per key: valid, invalid with a counterexample, or unknown.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use checker::certificate::{self, Certificate, Claim, Kind, OfKey}; // `OfKey` is one key's claim.
use checker::model::FailedCas;
use checker::{
    Anomaly, CheckSettings, Finding, History, Property, Reason, Ruling, Undecided, Verdict,
};
use store_cli::OutputGuard;

use super::selection::{SelectedFindings, checks_property};
use crate::options::RecordedRun;
use crate::output::print_error;

/// Fails if writing to `path` would overwrite an input of this command, or a file that is not a certificate.
pub(super) fn ensure_safe_to_write(guard: &OutputGuard, path: &Path) -> Result<()> {
    let parse = |file| serde_json::from_reader::<_, Certificate>(BufReader::new(file));
    let is_certificate = || File::open(path).is_ok_and(|file| parse(file).is_ok());
    guard.check_overwrite("--certificate", path, "a certificate", is_certificate)
}

/// Writes a certificate for `property` to `path`. `findings` are the checkers' results. If their overall verdict (the
/// `Ruling`) is valid but the certificate cannot prove it, returns an extra finding that makes the verdict unknown.
pub(super) fn issue(
    history: &History,
    property: Property,
    settings: &CheckSettings,
    findings: &[Finding],
    path: &Path,
) -> Result<Option<Finding>> {
    ensure!(
        !findings.iter().any(Finding::uses_custom_model),
        "no certificate exists for a run with a custom model"
    );
    let certificate = property.certificate(history, settings);
    let certificate = certificate.context("no certificate exists for this property")?;
    // Some histories need a second checker for `property`, whose violations count too. For example, an etcd history is
    // also checked against a model of etcd.
    let second_checker = checker::selection::implied_checker(history, property, settings)
        .map(|checker| checker.name());
    let mut violations = findings.iter().filter(|finding| finding.verdict() == Verdict::Invalid);
    let is_violated = violations.any(|finding| {
        checks_property(finding, property) || second_checker == Some(&finding.checker)
    });
    ensure!(
        !is_violated
            || certificate.keys.iter().any(|key| !matches!(key.claim, Claim::Valid { .. })),
        "no certificate exists for this violation: it depends on mismatches or final values, which only the run's workload checks, or on etcd's model"
    );
    let text = serde_json::to_vec(&certificate).context("failed to write a certificate")?;
    std::fs::write(path, text).with_context(|| format!("failed to write {}", path.display()))?;
    // An unknown claim does not always prevent a verdict, for example if no operation on its key was answered.
    let is_undecided = || {
        !matches!(certificate::verify(history, &certificate), Ok(Verdict::Valid | Verdict::Invalid))
    };
    let undecided = unproven_reason(&certificate).filter(|_| is_undecided());
    match (Ruling::of_findings(findings).verdict(), undecided) {
        (Verdict::Valid, Some(why)) => return Ok(Some(Finding::unknown("certificate", &why))),
        (Verdict::Invalid, Some(why)) => print_error(&format!("warning: {}", why.detail)),
        _ => {}
    }
    Ok(None)
}

/// Verifies the certificate at `path` against `history`. The first returned finding has the proven verdict, and its
/// summary states the initial values that the proof assumes.
pub(super) fn verify(
    history: &History,
    path: &Path,
    run: Option<&RecordedRun>,
) -> Result<SelectedFindings> {
    let name = path.display();
    let text = decoding::read(path).with_context(|| format!("failed to read {name}"))?;
    let certificate: Certificate = serde_json::from_slice(&text)
        .with_context(|| format!("failed to read {name} as a certificate"))?;
    let verdict = certificate::verify(history, &certificate)
        .with_context(|| format!("{name} proves nothing about this history"))?;
    let property = certificate.property;
    let mut saved_violations = run.map_or_default(RecordedRun::saved_findings);
    saved_violations.retain(|finding| {
        checks_property(finding, property) && finding.verdict() == Verdict::Invalid
    });
    ensure!(
        verdict != Verdict::Valid || saved_violations.is_empty(),
        "{name} proves nothing about this run, whose workload found a violation of {property} that no certificate covers"
    );
    let undecided = (verdict == Verdict::Unknown).then(|| {
        unproven_reason(&certificate)
            .unwrap_or_else(|| Reason::Unproven.because("the certificate has no claim"))
    });
    let anomalies = if verdict == Verdict::Invalid { anomalies(&certificate) } else { Vec::new() };
    let proof = Finding::new(property.name(), certificate.assumption(history));
    let proof = proof.with_anomalies(anomalies).with_undecided(undecided);
    assert_eq!(proof.verdict(), verdict, "a verified certificate has the verdict of its claims");
    let mut findings = vec![proof];
    // In the model `RegisterObserved`, a failed compare-and-set counts as a read of some other value.
    let cas_reads = certificate.keys.iter().any(|key| key.model == Some(Kind::RegisterObserved));
    let failed_cas =
        if cas_reads { FailedCas::ObservedDifference } else { FailedCas::DidNotHappen };
    // A proof says little if all reads or all updates failed (`inactivity`), or if updates returned values that the
    // property ignores (`unchecked_results`). Report these cases too.
    findings.extend(checker::selection::inactivity(history, &[property], failed_cas));
    findings.extend(checker::selection::unchecked_results(history, &[property]));
    Ok(SelectedFindings { findings, ..SelectedFindings::default() })
}

fn unproven_reason(certificate: &Certificate) -> Option<Undecided> {
    certificate.keys.iter().find_map(|OfKey { key, claim, .. }| {
        let Claim::Unknown { why } = claim else { return None };
        let key = key.as_ref().map_or_default(|key| format!(" of {key}"));
        let property = certificate.property;
        let detail = format!("the certificate proves nothing about {property}{key}: {why}");
        Some(Reason::Unproven.because(detail))
    })
}

fn anomalies(certificate: &Certificate) -> Vec<Anomaly> {
    let anomaly = |OfKey { key, claim, .. }: &OfKey| {
        let Claim::Invalid { anomaly, witness: counterexample } = claim else { return None };
        let lines = itertools::join(counterexample, ", ");
        let explanation =
            format!("The operations that begin on these lines have no valid order: {lines}.");
        Some(Anomaly::named(anomaly, key.clone(), Vec::new(), explanation))
    };
    certificate.keys.iter().filter_map(anomaly).collect()
}
