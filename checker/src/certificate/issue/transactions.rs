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
        let (property, mut sources) = (Property::Isolation(self.level), Vec::new());
        let mut certificate = Certificate::unverified(property, history, finding, || {
            let execution = analysis.ok().and_then(|it| it.execution(self.level, &self.budget));
            let order;
            (order, sources) = execution.unwrap_or_default();
            order
        });
        certificate.sources = sources;
        certificate.keys[0].model = (!self.is_initial_unknown).then_some(Kind::Register);
        certificate.verified(history)
    }
}
