//! Converts panics in the database, which corrupt pages can cause, into errors.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use crate::error::StorageFailure;

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
}

/// Runs code that processes untrusted bytes. A panic becomes an error and is not printed.
pub(crate) fn catch_panics<T>(
    run: impl FnOnce() -> Result<T, StorageFailure>,
) -> Result<T, StorageFailure> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |information| {
            if !IS_CATCHING.get() {
                previous(information);
            }
        }));
    });

    let was_catching = IS_CATCHING.replace(true);
    // After a failure, every caller drops the data that the closure was using.
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    IS_CATCHING.set(was_catching);

    result.unwrap_or_else(|panic| {
        let text = panic
            .downcast_ref::<&str>()
            .map(|text| (*text).to_owned())
            .or_else(|| panic.downcast_ref::<String>().cloned());
        Err(StorageFailure::Panic(
            text.unwrap_or_else(|| "no message".to_owned())
                .chars()
                .take(300)
                .collect(),
        ))
    })
}
