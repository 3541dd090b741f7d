//! Reads objects.

use std::borrow::Cow;

use pravo_model::provider::{CurrentObject, ProviderFailure, Reply};
use pravo_model::specification::Kind;

use super::{WasmProvider, call_configured};
use crate::bindings::types;
use crate::terraform;

impl WasmProvider {
    /// Reads objects, starting from the [defaults](crate::defaults) that their records lack.
    pub(super) async fn read_objects(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        let typed = self.typed_schema().await?;
        let defaults = typed.defaults.get(type_name);
        let mut sent = Cow::Borrowed(objects);
        for (index, object) in objects.iter().enumerate() {
            if let Some(filled) =
                defaults.and_then(|defaults| defaults.fill(&object.value, &|_| true))
                && let Some(sent) = sent.to_mut().get_mut(index)
            {
                sent.value = filled;
            }
        }
        let mut replies = self.call_read(type_name, &sent).await?;

        // If the guest reports an error about an attribute that was filled in, read the object
        // again as it was recorded. A service may leave a new attribute out of an old object, and
        // the TypeScript SDK accepts that only if the record lacks it too.
        for ((reply, sent), object) in replies.iter_mut().zip(&*sent).zip(objects) {
            let is_filled = |name: &str| sent.value.attribute(name) != object.value.attribute(name);
            let mut errors = reply
                .diagnostics
                .iter()
                .filter(|diagnostic| diagnostic.error);
            if errors.any(|error| super::top_level_attribute(&error.path).is_some_and(is_filled))
                && let Some(again) = self
                    .call_read(type_name, std::slice::from_ref(object))
                    .await?
                    .pop()
            {
                *reply = again;
            }
        }
        Ok(replies)
    }

    async fn call_read(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        let operation = format!("read {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Resource, type_name)?;
        let encoded = |object: &CurrentObject| {
            Ok(types::Object {
                value: self.encode(&operation, &object.value, object_type.kind)?,
                private: object.private.clone(),
            })
        };
        let requests: Vec<_> = objects
            .iter()
            .map(encoded)
            .collect::<Result<_, ProviderFailure>>()?;

        let name = type_name.to_owned();
        if let Some(recorder) = self.pool.shared.egress.recorder() {
            recorder.note_read(type_name, objects);
        }
        let run = terraform::with_failed_request(call_configured!(call_read, &name, &requests));
        let (answers, failed) = self.call_configured(&operation, run).await?;
        let failed = failed.filter(|error| typed.terraform.is_some() || error.is_unlisted());
        let current = |(answer, object): (_, &CurrentObject)| {
            Ok(terraform::distrust_absence(
                self.decode_current(&operation, object_type, &[&object.value], answer)?,
                failed.as_ref(),
            ))
        };
        self.check_answer_count(&operation, objects.len(), answers)?
            .into_iter()
            .zip(objects)
            .map(current)
            .collect()
    }
}
