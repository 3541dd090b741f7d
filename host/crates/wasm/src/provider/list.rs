//! Lists the objects of a resource type, by reading the data source that [`listing`] describes.

use pravo_model::Value;
use pravo_model::contract::shape::Shape;
use pravo_model::provider::{Called, ListRequest, ListedObject, Reply};
use pravo_model::schema::listing;
use pravo_model::specification::Kind;

use super::WasmProvider;
use crate::convert::{decode, diagnostics};

impl WasmProvider {
    pub(super) async fn list_objects(
        &self,
        type_name: &str,
        request: &ListRequest,
    ) -> Called<Vec<ListedObject>> {
        let operation = format!("list {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Resource, type_name)?;
        let Some(filter) = typed.schema.lists.get(type_name) else {
            return Err(self.bad_request(&operation, "it has no such list"));
        };
        let kind = listing::value_type(&filter.block, object_type.block);
        let config = listing::request(
            Shape::from(&filter.block).complete(&request.config),
            u32::try_from(request.limit).unwrap_or(u32::MAX),
        );
        let run = self.data_call(
            listing::name(type_name),
            self.encode(&operation, &config, &kind)?,
        );
        let answer = self.call_configured(&operation, run).await?;
        let value = answer
            .value
            .map(|bytes| listed_objects(&decode(&bytes, &kind)?, request))
            .transpose()
            .map_err(|what| self.invalid(&operation, &what))?;
        Ok(Reply {
            value,
            diagnostics: diagnostics(answer.diagnostics),
        })
    }
}

fn listed_objects(answer: &Value, request: &ListRequest) -> Result<Vec<ListedObject>, String> {
    let listed = |result: &Value| {
        let text = |name| {
            result
                .attribute(name)
                .as_str()
                .filter(|text| !text.is_empty())
        };
        let id = text("id").ok_or("a result without an id")?;
        let object = result.attribute("object");
        if object.is_null() || !object.is_wholly_known() {
            return Err("a result whose object is null or has unknown values".to_owned());
        }
        Ok(ListedObject {
            name: text("name").unwrap_or(id).to_owned(),
            identity: id.into(),
            value: if request.include_objects {
                object.clone()
            } else {
                Value::Null
            },
        })
    };
    let results = answer
        .attribute("results")
        .as_list()
        .ok_or("no list of results")?;
    results.iter().take(request.limit).map(listed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_checked_and_limited() {
        let request = ListRequest {
            limit: 2,
            ..ListRequest::default()
        };
        let count = |id: Value, object: Value| {
            let result = Value::object([("id", id), ("object", object)]);
            let answer = Value::object([("results", Value::List(vec![result; 3]))]);
            listed_objects(&answer, &request)
                .ok()
                .map(|found| found.len())
        };
        let object = |size| Value::object([("size", size)]);
        assert_eq!(count("a".into(), object(Value::Null)), Some(2));
        assert_eq!(count("a".into(), object(Value::Unknown)), None);
        assert_eq!(count("a".into(), Value::Null), None);
        for id in ["".into(), Value::Null, Value::Unknown] {
            assert_eq!(count(id, object(Value::Null)), None);
        }
        assert!(listed_objects(&Value::Null, &request).is_err());
    }
}
