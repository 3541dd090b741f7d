//! Shares the rendering of a large plan with a second thread.

use std::thread;

/// Fewer items take less time than starting a thread.
const LEAST_SHARED: usize = 200;
/// That of the main thread, so that deeply nested values render on both.
const STACK: usize = 8 << 20;

/// Maps the items, in order. If no thread can be started, this one does all the work.
pub(super) fn map<T: Sync, R: Send>(items: &[T], render: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let render_all = |items: &[T]| items.iter().map(&render).collect::<Vec<_>>();
    if items.len() < LEAST_SHARED {
        return render_all(items);
    }
    let (front, back) = items.split_at(items.len() / 2);
    thread::scope(|scope| {
        let other = thread::Builder::new()
            .stack_size(STACK)
            .spawn_scoped(scope, || render_all(back));
        let mut rendered = render_all(front);
        let rest = other.ok().and_then(|other| other.join().ok());
        rendered.extend(rest.unwrap_or_else(|| render_all(back)));
        rendered
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_item_keeps_its_place() {
        for count in [0, 1, LEAST_SHARED, LEAST_SHARED + 1] {
            let items = Vec::from_iter(0..count);
            assert_eq!(map(&items, |item| *item), items);
        }
    }
}
