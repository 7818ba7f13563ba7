//! Builds certificates from the results of checkers. Verification uses nothing in this folder.

mod causal;
mod linearizability;
mod sequential;
mod transactions;

use super::Certificate;
use crate::checkers::{Candidate, Sequential, UnknownInitial};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::properties::Property;
use crate::properties::terms::CheckSettings;

impl Property {
    /// Returns a certificate that proves the verdict on `history`, or `None` if the property is not
    /// [certified](Property::is_certified).
    pub fn certificate(self, history: &History, terms: &CheckSettings) -> Option<Certificate> {
        let certificate = self.certificate_of(history, terms)?;
        if !terms.is_initial_unknown || !certificate.accuses() {
            return Some(certificate);
        }
        let (checker, order) = (self.strict_checker(terms), self.definition().order);
        let (_, candidates) = UnknownInitial::new(checker, order, terms.model, terms.failed_cas)
            .check_with_candidates(history);
        if candidates.is_empty() {
            return Some(certificate);
        }
        let again = self.certificate_of(&Candidate::applied(&candidates, history), terms)?;
        let why = Candidate::describe(&candidates, history.ledger());
        Some(certificate.where_also(again, &why))
    }

    fn certificate_of(self, history: &History, terms: &CheckSettings) -> Option<Certificate> {
        let all = Keyspace::all;
        match self {
            Property::Linearizability => {
                Some(terms.linearizability(all()).certificate(&history.with_final_client_reads()))
            }
            Property::Sequential => {
                Some(Sequential::new(all()).within(terms.budget.clone()).certificate(history))
            }
            Property::Causal => Some(causal::of_causality(history, &terms.budget)),
            Property::Sessions => Some(causal::of_sessions(history, &terms.budget)),
            Property::Isolation(level) => {
                Some(terms.transactions(all(), level).certificate(history))
            }
            _ if self.is_certified() => {
                let finding = self.strict_checker(terms).check(history);
                let certificate = Certificate::unverified(self, history, finding, Vec::new);
                Some(Certificate { bank: terms.bank.clone(), ..certificate }.verified(history))
            }
            _ => None,
        }
    }
}
