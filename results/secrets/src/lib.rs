//! Recognizes secrets, masks them, and replaces them with references.
