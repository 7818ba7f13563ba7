//! Builds certificates of isolation levels.

use crate::certificate::{Certificate, Kind};
use crate::checkers::Transactions;
use crate::history::History;
use crate::properties::Property;

impl Transactions {
    /// Returns a certificate that proves the verdict. *Requires* that all keys are checked.
    pub(super) fn certificate(&self, history: &History) -> Certificate {
        let analysis = self.analyse(history);
        let finding = self.finding(&analysis);
        let execution = || analysis.ok()?.execution(self.level, &self.budget);
        let property = Property::Isolation(self.level);
        let mut certificate =
            Certificate::unverified(property, history, finding, || execution().unwrap_or_default());
        certificate.keys[0].model = (!self.is_initial_unknown).then_some(Kind::Register);
        certificate.verified(history)
    }
}
