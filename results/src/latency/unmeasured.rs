//! The operations that an HDR file holds only as estimates, or omits.

/// How many operations of an HDR file were not measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unmeasured {
    pub(crate) estimated: u64,
    /// The estimates whose node never answered again.
    pub(crate) lower_bounds: u64,
    /// Operations that got an error reply.
    pub(crate) refused: u64,
}

impl Unmeasured {
    /// Returns a comment for each count that is not zero, without the leading `#`.
    pub(crate) fn comments(self) -> Vec<String> {
        let counts = [
            (
                "Estimated",
                self.estimated,
                "timed out or shed; counted until the node next answered",
            ),
            ("LowerBounds", self.lower_bounds, "estimates whose node did not answer again"),
            ("Omitted", self.refused, "failed with an error reply"),
        ];
        let counts = counts.into_iter().filter(|(_, count, _)| *count > 0);
        counts.map(|(name, count, meaning)| format!("[{name} = {count} ({meaning})]")).collect()
    }
}
