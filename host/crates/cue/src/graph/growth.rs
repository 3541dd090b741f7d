//! How the large tables grow.

/// The sizes in bytes at which a table grows eightfold instead of twofold. Moving a table touches
/// new pages, which costs more than filling it, while capacity that is never written to costs only
/// addresses.
const EIGHTFOLD_SIZES: std::ops::Range<usize> = (32 << 10)..(8 << 20);

/// Appends an entry.
#[inline]
pub(super) fn push<T>(table: &mut Vec<T>, entry: T) {
    if table.len() == table.capacity() && EIGHTFOLD_SIZES.contains(&size_of_val(table.as_slice())) {
        table.reserve_exact(7 * table.len());
    }
    table.push(entry);
}

/// The memory that a table counts for: what it would reserve if it only ever doubled.
pub(super) fn bytes<T>(table: &[T]) -> usize {
    table.len().next_power_of_two() * size_of::<T>()
}
