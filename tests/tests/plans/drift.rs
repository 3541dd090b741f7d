//! Only real changes are reported as drift.
