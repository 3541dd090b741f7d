//! Lets a survey read an attribute that a provider's upgrade has renamed, before an apply has
//! stored the upgraded record.

use pravo_model::Path;
use pravo_model::specification::Kind;

use crate::providers::calls::ProviderCalls;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::{CurrentObject, Object, Record, marks_after_read};

/// Whether the record of a resource has to be upgraded to answer a question about `path`: it has an
/// older schema version, and no value there.
pub(super) fn is_needed(pool: &ProviderPool, record: &Record, path: &Path) -> bool {
    if record.head.kind != Kind::Resource {
        return false;
    }
    record.object.as_ref().is_some_and(|object| {
        Subject::of_record(pool, record).is_ok_and(|subject| {
            object.schema_version < subject.schema().version
                && subject.restore_attribute(object, path).is_null()
        })
    })
}

/// Returns the record's object in today's schema, or `None` if its provider cannot upgrade it
/// without a configuration.
pub(super) async fn object(pool: &ProviderPool, record: &Record) -> Option<Object> {
    let old = record.object.as_ref()?;
    let diagnostics = &mut Vec::new();
    let subject = Subject::of_record(pool, record)
        .ok()?
        .hiding_record(Some(record));
    let provider = pool
        .for_functions(&record.binding, diagnostics)
        .await
        .ok()?;
    let mut calls = ProviderCalls {
        provider: &provider,
        subject: &subject,
        diagnostics,
    };
    let value = calls.upgrade(old).await.ok()?;
    let marks = marks_after_read(Some(record), &value, &value);
    let handle = old.handle.clone();
    subject.store(&CurrentObject { value, handle }, &marks).ok()
}
