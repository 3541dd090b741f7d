//! Counts allocations. The counts are per thread, since tests run in parallel.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

thread_local! {
    static COUNT: Cell<u64> = const { Cell::new(0) };
}

struct Counting;

// SAFETY: every call goes to `System` unchanged. The counter has no destructor, so it neither
// allocates nor panics.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        COUNT.set(COUNT.get() + 1);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        unsafe { System.dealloc(block, layout) }
    }
}

/// Also returns how often a future has allocated, together with the tasks that ran on its thread.
pub(super) async fn counted<T>(work: impl Future<Output = T>) -> (T, u64) {
    let before = COUNT.get();
    (work.await, COUNT.get() - before)
}
