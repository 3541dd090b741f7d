//! The patterns that have been compiled.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_cue_library::builtin::Failure::{Eval, Incomplete, Limit};
use pravo_cue_library::packages::{Pattern, regular_expression};

use crate::failure::{Failure, Result};
use crate::limits::{Budget, UNIT_BYTES};

const MOST_PATTERNS: usize = 256;
/// For the sum of [`Pattern::compilation`], which their memory is in proportion to.
const HIGHEST_COST: usize = 32 << 20;
const LONGEST_PATTERN: usize = 64 << 10;

/// Clones share their contents, so that the instances of a module compile a pattern once.
#[derive(Clone, Default)]
pub struct PatternCache(Arc<Mutex<HashMap<String, Arc<Pattern>>>>);

impl PatternCache {
    /// Returns the compiled pattern for `source`, and charges `budget` if it has to be compiled. A
    /// full cache is emptied.
    pub(super) fn get(&self, source: &str, budget: &Budget) -> Result<Arc<Pattern>> {
        let mut cache = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(pattern) = cache.get(source) {
            return Ok(pattern.clone());
        }
        if source.len() > LONGEST_PATTERN {
            return budget.exceed(format!("a pattern is longer than {LONGEST_PATTERN} bytes"));
        }
        budget.spend(1000 + 4 * source.len())?;
        let pattern = match regular_expression(source) {
            Ok(pattern) => Arc::new(pattern),
            Err(Limit(why)) => return budget.exceed(why),
            Err(Eval(why) | Incomplete(why)) => return Err(Failure::new(why)),
        };
        budget.spend(pattern.compilation() / UNIT_BYTES)?;
        let cost: usize = cache.values().map(|pattern| pattern.compilation()).sum();
        if cache.len() == MOST_PATTERNS || cost > HIGHEST_COST {
            cache.clear();
        }
        cache.insert(source.to_owned(), pattern.clone());
        Ok(pattern)
    }
}
