//! Measures the memory and time that a native call uses. Counts are per thread, since tests run in
//! parallel.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::time::{Duration, Instant};

thread_local! {
    /// Bytes allocated less bytes freed, since the start of the last call.
    static HELD: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
}

/// The system allocator, with counters for the memory limit. A library cannot set the global
/// allocator, so a provider's tests must:
///
/// ```
/// #[global_allocator]
/// static ALLOCATOR: pravo_sdk::testing::Allocator = pravo_sdk::testing::Allocator;
/// ```
pub struct Allocator;

fn count(freed: usize, allocated: usize) {
    HELD.set(
        HELD.get()
            .saturating_sub_unsigned(freed)
            .saturating_add_unsigned(allocated),
    );
    PEAK.set(PEAK.get().max(HELD.get()));
}

// SAFETY: every call goes to `System` unchanged. The counters have no destructor, so they neither
// allocate nor panic.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(0, layout.size());
        unsafe { System.alloc(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(layout.size(), size);
        unsafe { System.realloc(block, layout, size) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        count(layout.size(), 0);
        unsafe { System.dealloc(block, layout) }
    }
}

pub(super) struct Usage {
    /// `None` without the [`Allocator`].
    pub(super) memory: Option<usize>,
    pub(super) cpu_time: Duration,
    pub(super) elapsed: Duration,
}

pub(super) fn measure<T>(operation: impl FnOnce() -> T) -> (T, Usage) {
    HELD.set(0);
    PEAK.set(0);
    // One allocation shows whether the allocator counts.
    drop(std::hint::black_box(Box::new(0_u8)));

    let start = Instant::now();
    let cpu_start = thread_time();
    let result = operation();
    let memory = (PEAK.get() > 0).then(|| PEAK.get().unsigned_abs());
    let cpu_time = thread_time()
        .zip(cpu_start)
        .map_or(start.elapsed(), |(end, start)| end.saturating_sub(start));
    (
        result,
        Usage {
            memory,
            cpu_time,
            elapsed: start.elapsed(),
        },
    )
}

fn thread_time() -> Option<Duration> {
    #[cfg(unix)]
    return rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime)
        .try_into()
        .ok();
    #[cfg(not(unix))]
    None
}
