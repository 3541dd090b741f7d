//! Decoded objects, from which a survey can answer instead of from the records.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::provider::ProviderBinding;
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, Value};

use super::answers::{self, MarkedAnswer, UNKNOWN};
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::Record;
use crate::secrets::marks;

/// The object of a resource or a data source.
pub struct KnownObject {
    /// Resource or data source.
    pub kind: Kind,
    /// Its type.
    pub type_name: String,
    /// The provider package.
    pub provider: String,
    /// Its attributes, which may be unknown if it is only planned.
    pub value: Value,
    /// Paths that must not be shown, including those that the schema marks.
    pub sensitive: Vec<Path>,
}

/// Objects by address.
pub type KnownObjects = BTreeMap<Address, KnownObject>;

/// Looks up the type of an object without knowing its provider instance. The type does not depend
/// on the provider's grants, so the binding has none.
pub(crate) fn subject(
    pool: &ProviderPool,
    address: &Address,
    package: &str,
    kind: Kind,
    type_name: &str,
) -> Result<Subject, Diagnostic> {
    Subject::new(
        pool,
        &Arc::new(ProviderBinding {
            package: package.to_owned(),
            allow: String::new(),
        }),
        kind,
        &type_name.into(),
        address,
    )
}

impl KnownObject {
    pub(crate) fn new(subject: &Subject, value: Value, marked: &[Path]) -> Self {
        let sensitive = marks::union([marked, &subject.sensitive(&value)]);
        Self {
            kind: subject.kind,
            type_name: subject.type_name.to_string(),
            provider: subject.package().to_owned(),
            value,
            sensitive,
        }
    }

    /// Decodes the current object of a record. Returns `None` if the record has none.
    pub(crate) fn of_record(
        pool: &ProviderPool,
        record: &Record,
    ) -> Result<Option<Self>, Diagnostic> {
        let Some(object) = &record.object else {
            return Ok(None);
        };
        let subject = Subject::of_record(pool, record)?;
        Ok(Some(Self::new(
            &subject,
            subject.restore(object),
            &object.sensitive,
        )))
    }

    /// Answers a question about `path` in this object. The answer is unknown if the type does not
    /// exist.
    pub(crate) fn answer(
        &self,
        pool: &ProviderPool,
        address: &Address,
        path: &Path,
    ) -> MarkedAnswer {
        let subject = subject(pool, address, &self.provider, self.kind, &self.type_name);
        subject.map_or(UNKNOWN.into(), |subject| {
            answers::from_object(&subject, &self.value, &self.sensitive, path)
        })
    }
}
