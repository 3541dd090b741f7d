//! What the targets share: a bound on memory, and a way to continue after a finding.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{env, fs, panic};

use libfuzzer_sys::Corpus;

thread_local! {
    static ALLOCATED: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
    /// The place and the message of the last panic.
    static PANIC: RefCell<(String, String)> = RefCell::default();
}

/// Without a sanitizer, libFuzzer only samples the resident memory once a second.
struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

// SAFETY: Every call is passed on to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.set(ALLOCATED.get().wrapping_add_unsigned(layout.size()));
        PEAK.set(PEAK.get().max(ALLOCATED.get()));
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        ALLOCATED.set(ALLOCATED.get().wrapping_sub_unsigned(layout.size()));
        unsafe { System.dealloc(pointer, layout) }
    }
}

/// The directory for findings. If there is none, the first panic ends the process.
static FINDINGS: LazyLock<Option<PathBuf>> = LazyLock::new(|| {
    let directory = env::var_os("PRAVO_FUZZ_FINDINGS")?;
    panic::set_hook(Box::new(|info| {
        let place = info.location().unwrap();
        let file = Path::new(place.file()).file_stem().unwrap().display();
        PANIC.set((format!("{file}-{}", place.line()), format!("{info}\n")));
    }));
    Some(directory.into())
});

/// Checks one input, with at most `mebibytes` of memory. The shortest input is kept for each line
/// that panics, so one shallow bug does not hide the others.
pub fn run(input: &[u8], mebibytes: isize, check: fn(&[u8])) -> Corpus {
    let findings = FINDINGS.as_ref();
    let outcome = panic::catch_unwind(|| {
        ALLOCATED.set(0);
        PEAK.set(0);
        check(input);
        assert!(PEAK.get() <= mebibytes << 20, "{} bytes used", PEAK.get());
    });
    let (Err(_), Some(findings)) = (outcome, findings) else {
        return Corpus::Keep;
    };
    let (place, message) = PANIC.take();
    let path = findings.join(place);
    if !fs::metadata(&path).is_ok_and(|known| known.len() <= input.len() as u64) {
        fs::write(&path, input).unwrap();
        fs::write(path.with_extension("txt"), message).unwrap();
    }
    Corpus::Reject
}

/// Splits off the first line, without its line feed.
pub fn first_line(input: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    (parts.next().unwrap(), parts.next().unwrap_or_default())
}
