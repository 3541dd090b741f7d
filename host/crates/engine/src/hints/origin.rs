//! What the attributes of an object say about the account that it is in.

use pravo_model::Value;

/// Attributes that the service assigns, so that a namesake in another account has other values.
const UNIQUE: [&str; 4] = ["uid", "uuid", "accessor", "unique_id"];

/// Whether a string has the form of the accounts that [`account`] returns.
pub(crate) fn is_account(text: &str) -> bool {
    text.len() == 12 && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The account in the object's own ARN.
pub(crate) fn account(object: &Value) -> Option<&str> {
    let account = object.attribute("arn").as_str()?.split(':').nth(4)?;
    is_account(account).then_some(account)
}

/// Whether a type of data source describes the login. Other types may look into any account.
pub(crate) fn describes_caller(type_name: &str) -> bool {
    type_name.ends_with("_caller_identity")
}

/// A value that tells an object from its namesakes in other accounts.
pub(crate) fn distinction(object: &Value) -> Option<&str> {
    let holder = match object.attribute("metadata") {
        Value::List(blocks) => blocks.first().unwrap_or(object),
        _ => object,
    };
    let mut unique = UNIQUE
        .iter()
        .filter_map(|name| holder.attribute(name).as_str());
    account(object).or_else(|| unique.find(|text| !text.is_empty()))
}

/// Whether a read has found a different object of the same name as the recorded object.
pub(crate) fn is_namesake(recorded: &Value, found: &Value) -> bool {
    distinction(recorded)
        .zip(distinction(found))
        .is_some_and(|(then, now)| then != now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assigned_values_distinguish_an_object() {
        let with = |name: &'static str, text: &str| Value::object([(name, Value::from(text))]);
        let in_cluster = |uid| Value::object([("metadata", Value::List(vec![with("uid", uid)]))]);
        assert_eq!(distinction(&with("arn", "arn:aws:s3:::bucket")), None);
        assert_eq!(distinction(&with("arn", "arn:aws:iam::aws:policy/x")), None);
        assert_eq!(
            account(&with("arn", "arn:aws:iam::123456789012:role/x")),
            Some("123456789012")
        );
        assert!(is_namesake(&in_cluster("1"), &in_cluster("2")));
        assert!(is_namesake(&with("accessor", "1"), &with("accessor", "2")));
        assert!(!is_namesake(&with("accessor", ""), &with("accessor", "2")));
    }
}
