//! Why zones cannot decide a key.

use crate::event::Function;

/// Why zones cannot decide a key. Line numbers start at one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// A value must identify its writer, so each may be written only once.
    #[error("line {line}: {value} is written a second time")]
    Repeated {
        /// Line of the later write.
        line: usize,
        /// The repeated value.
        value: String,
    },
    /// Nil is the initial value and was also written, so a compare-and-set from nil may follow
    /// either.
    #[error("line {line}: nil is both written and expected by a cas")]
    Nothing {
        /// Line of whichever came later.
        line: usize,
    },
    /// A failed compare-and-set says that the register held any other value, which a cluster cannot
    /// express.
    #[error("line {line}: a failed cas found another value, and does not say which")]
    Difference {
        /// Line of the compare-and-set.
        line: usize,
    },
    /// A compare-and-set must have a pair as its argument, and must end as `fail` if it did not
    /// happen.
    #[error("line {line}: a cas that is not a pair of values, or that ended as ok with false")]
    Pair {
        /// Line of the compare-and-set.
        line: usize,
    },
    /// A register has only read, write, delete and compare-and-set.
    #[error("line {line}: {function} is not a register operation")]
    Foreign {
        /// Line of the operation.
        line: usize,
        /// The unsupported function.
        function: Function,
    },
}
