//! Deprecated names that keep programs written against commit f72168b compiling.

use crate::{CompletionHandler, Lsm};

impl Lsm {
    #[doc(hidden)]
    #[deprecated = "use `set_completion_handler`"]
    pub fn tell_through(&self, handler: CompletionHandler) {
        self.set_completion_handler(handler);
    }
}
