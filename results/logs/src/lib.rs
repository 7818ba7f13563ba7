//! Reads and searches logs in bounded memory.
