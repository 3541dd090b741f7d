//! Passes the events of the `tracing` crate on to the host's log.
//!
//! A line has the spans that the event is in, its target, its message and its other fields, as in
//! `create{name="web"}: acme::servers: waiting attempt=2`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tracing_core::field::{Field, Visit};
use tracing_core::span::{Attributes, Id, Record};
use tracing_core::{Dispatch, Event, LevelFilter, Metadata, Subscriber, dispatcher};

use super::Level;

/// Libraries write so much at the level `trace` that it would use up the limit of a call.
const MAX_LEVEL: LevelFilter = LevelFilter::DEBUG;

thread_local! {
    /// The IDs of the spans that this thread is in, from the outermost to the innermost.
    static ENTERED_SPANS: RefCell<Vec<u64>> = const { RefCell::new(Vec::new()) };
}

/// Installs the subscriber, unless the provider has installed one of its own.
pub(crate) fn forward() {
    // The only error is that a subscriber is already installed.
    let _ = dispatcher::set_global_default(Dispatch::new(HostSubscriber::default()));
}

#[derive(Default)]
struct HostSubscriber {
    last_id: AtomicU64,
    spans: Mutex<BTreeMap<u64, OpenSpan>>,
}

struct OpenSpan {
    name: &'static str,
    fields: FieldText,
    /// How many handles to the span exist.
    handles: usize,
}

/// The fields of a span or an event as text. The message comes without its name.
#[derive(Default)]
struct FieldText(Vec<String>);

impl Visit for FieldText {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        if field.name() == "message" {
            self.0.insert(0, format!("{value:?}"));
        } else {
            self.0.push(format!("{field}={value:?}"));
        }
    }
}

impl HostSubscriber {
    fn spans(&self) -> MutexGuard<'_, BTreeMap<u64, OpenSpan>> {
        self.spans.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Describes the spans that this thread is in, for the start of a line.
    fn describe_entered_spans(&self) -> String {
        let spans = self.spans();
        let mut text = String::new();
        for id in ENTERED_SPANS.with_borrow(Vec::clone) {
            match spans.get(&id) {
                Some(span) if span.fields.0.is_empty() => text += &format!("{}: ", span.name),
                Some(span) => text += &format!("{}{{{}}}: ", span.name, span.fields.0.join(" ")),
                None => {}
            }
        }
        text
    }
}

impl Subscriber for HostSubscriber {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() <= MAX_LEVEL
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(MAX_LEVEL)
    }

    fn new_span(&self, attributes: &Attributes<'_>) -> Id {
        let mut span = OpenSpan {
            name: attributes.metadata().name(),
            fields: FieldText::default(),
            handles: 1,
        };
        attributes.record(&mut span.fields);

        // An ID must not be zero.
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        self.spans().insert(id, span);
        Id::from_u64(id)
    }

    fn record(&self, id: &Id, values: &Record<'_>) {
        // Formatting a value may log, so it happens before the lock is taken.
        let mut added = FieldText::default();
        values.record(&mut added);
        if let Some(span) = self.spans().get_mut(&id.into_u64()) {
            span.fields.0.extend(added.0);
        }
    }

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let level = match *event.metadata().level() {
            tracing_core::Level::ERROR => Level::Error,
            tracing_core::Level::WARN => Level::Warn,
            tracing_core::Level::INFO => Level::Info,
            tracing_core::Level::DEBUG => Level::Debug,
            _ => Level::Trace,
        };
        let mut fields = FieldText::default();
        event.record(&mut fields);

        let spans = self.describe_entered_spans();
        let target = event.metadata().target();
        super::log(level, &format!("{spans}{target}: {}", fields.0.join(" ")));
    }

    fn enter(&self, id: &Id) {
        ENTERED_SPANS.with_borrow_mut(|entered| entered.push(id.into_u64()));
    }

    fn exit(&self, id: &Id) {
        ENTERED_SPANS.with_borrow_mut(|entered| {
            if let Some(position) = entered.iter().rposition(|other| *other == id.into_u64()) {
                entered.remove(position);
            }
        });
    }

    fn clone_span(&self, id: &Id) -> Id {
        if let Some(span) = self.spans().get_mut(&id.into_u64()) {
            span.handles += 1;
        }
        id.clone()
    }

    fn try_close(&self, id: Id) -> bool {
        let mut spans = self.spans();
        let Some(span) = spans.get_mut(&id.into_u64()) else {
            return false;
        };
        span.handles -= 1;
        if span.handles > 0 {
            return false;
        }
        spans.remove(&id.into_u64());
        true
    }
}
