//! What the `s3` backend asks of other services: the lock and the digest in DynamoDB, and the account from STS.

use http::Request;
use md5::{Digest as _, Md5};
use object_store::aws::{AmazonS3, AwsAuthorizer};
use pravo_model::capability::AwsScope;
use pravo_net::aws::Config;
use pravo_net::login::{LoginClient, LoginError, LoginFailure};
use serde_json::{Value as Json, json};

use crate::remote::Fault;
use crate::remote::backend::{Claim, Settings};

struct Service {
    name: &'static str,
    url: String,
    region: String,
    client: LoginClient,
}

impl Service {
    fn new(name: &'static str, config: &Config, client: &LoginClient) -> Result<Self, String> {
        let [domain, _] = AwsScope::domains(&config.region);
        let fips = if config.flag("use_fips_endpoint") {
            "-fips"
        } else {
            ""
        };
        Ok(Self {
            name,
            url: config
                .endpoint(name)?
                .unwrap_or_else(|| format!("https://{name}{fips}.{}.{domain}", config.region)),
            region: config.region.clone(),
            client: client.clone(),
        })
    }

    /// Sends a request with the bucket's credentials.
    async fn post(
        &self,
        bucket: &AmazonS3,
        headers: &[(&str, &str)],
        body: String,
        explain: impl FnOnce(LoginError) -> LoginFailure,
    ) -> Result<Vec<u8>, Fault> {
        let mut request = headers
            .iter()
            .fold(
                Request::post(format!("{}/", self.url)),
                |request, (name, value)| request.header(*name, *value),
            )
            .body(body.clone().into())
            .map_err(|error| Fault::Refused(error.to_string()))?;
        let credential = bucket.credentials().get_credential().await?;
        AwsAuthorizer::new(&credential, self.name, &self.region)
            .try_authorize(&mut request, None)?;
        let answer = self.client.send(request.map(|_| body.into_bytes())).await;
        Ok(answer.map_err(explain)?)
    }
}

/// The item in DynamoDB that exists while the state is locked.
pub(super) struct LockTable {
    service: Service,
    table: String,
    id: String,
}

impl LockTable {
    pub(super) fn new(
        config: &Config,
        table: &str,
        id: &str,
        client: &LoginClient,
    ) -> Result<Self, String> {
        Ok(Self {
            service: Service::new("dynamodb", config, client)?,
            table: table.to_owned(),
            id: id.to_owned(),
        })
    }

    async fn call(&self, bucket: &AmazonS3, action: &str, mut query: Json) -> Result<Json, Fault> {
        if let Some(fields) = query.as_object_mut() {
            fields.insert("TableName".to_owned(), json!(self.table));
        }
        let target = format!("DynamoDB_20120810.{action}");
        let headers = [
            ("Content-Type", "application/x-amz-json-1.0"),
            ("X-Amz-Target", &target),
        ];
        let verb = if action == "GetItem" { "read" } else { "write" };
        let answer = self
            .service
            .post(bucket, &headers, query.to_string(), |failure| {
                failure.explain(
                    format!("cannot {verb} dynamodb_table"),
                    format!("The credentials need dynamodb:{action} on {}.", self.table),
                )
            });
        serde_json::from_slice(&answer.await?)
            .map_err(|_| Fault::Refused("the server did not respond like DynamoDB".to_owned()))
    }

    pub(super) async fn read(&self, bucket: &AmazonS3) -> Result<Option<Vec<u8>>, Fault> {
        let query = json!({"Key": {"LockID": {"S": self.id}}, "ConsistentRead": true});
        let answer = self.call(bucket, "GetItem", query).await?;
        Ok(answer.get("Item").map(|item| {
            item.pointer("/Info/S")
                .and_then(Json::as_str)
                .unwrap_or_default()
                .into()
        }))
    }

    /// Returns the description of the lock if somebody else holds it.
    pub(super) async fn take(
        &self,
        bucket: &AmazonS3,
        claim: &Claim,
    ) -> Result<Option<Vec<u8>>, Fault> {
        let item = json!({"LockID": {"S": self.id}, "Info": {"S": claim.description}});
        let held = self.read(bucket).await?;
        let query = match &held {
            Some(other) if !claim.may_replace(other) => return Ok(held),
            Some(earlier) => json!({
                "Item": item,
                "ConditionExpression": "Info = :earlier",
                "ExpressionAttributeValues": {":earlier": {"S": String::from_utf8_lossy(earlier)}},
            }),
            None => json!({"Item": item, "ConditionExpression": "attribute_not_exists(LockID)"}),
        };
        let Err(fault) = self.call(bucket, "PutItem", query).await else {
            return Ok(None);
        };
        match self.read(bucket).await? {
            Some(winner) if !claim.may_replace(&winner) => Ok(Some(winner)),
            _ => Err(fault),
        }
    }

    pub(super) async fn release(&self, bucket: &AmazonS3, claim: &Claim) -> Result<(), Fault> {
        if self.read(bucket).await?.as_deref() != Some(claim.description.as_bytes()) {
            return Ok(());
        }
        let query = json!({
            "Key": {"LockID": {"S": self.id}},
            "ConditionExpression": "Info = :own",
            "ExpressionAttributeValues": {":own": {"S": claim.description}},
        });
        self.call(bucket, "DeleteItem", query).await.map(drop)
    }

    /// Terraform refuses a state that does not match the digest in the table.
    pub(super) async fn set_digest(&self, bucket: &AmazonS3, state: &str) -> Result<(), Fault> {
        let (id, digest) = (format!("{}-md5", self.id), Md5::digest(state));
        let item = json!({"LockID": {"S": id}, "Digest": {"S": format!("{digest:x}")}});
        self.call(bucket, "PutItem", json!({"Item": item}))
            .await
            .map(drop)
    }
}

/// `allowed_account_ids` and `forbidden_account_ids`.
pub(super) struct Accounts {
    service: Service,
    allowed: Vec<String>,
    forbidden: Vec<String>,
}

impl Accounts {
    pub(super) fn new(
        settings: &mut Settings,
        config: &Config,
        client: &LoginClient,
    ) -> Result<Option<Self>, String> {
        let allowed = settings.list("allowed_account_ids")?;
        let forbidden = settings.list("forbidden_account_ids")?;
        if allowed.is_empty() && forbidden.is_empty() {
            return Ok(None);
        }
        Ok(Some(Self {
            service: Service::new("sts", config, client)?,
            allowed,
            forbidden,
        }))
    }

    pub(super) async fn check(&self, bucket: &AmazonS3) -> Result<(), Fault> {
        let headers = [("Content-Type", "application/x-www-form-urlencoded")];
        let query = "Action=GetCallerIdentity&Version=2011-06-15".to_owned();
        let answer = self.service.post(bucket, &headers, query, |failure| {
            failure.explain("cannot find out the account", "Check endpoints.sts.")
        });
        let account = String::from_utf8_lossy(&answer.await?)
            .split_once("<Account>")
            .and_then(|(_, rest)| Some(rest.split_once("</Account>")?.0.to_owned()))
            .ok_or_else(|| Fault::Refused("the server did not respond like STS".to_owned()))?;
        let is_allowed = self.allowed.is_empty() || self.allowed.contains(&account);
        if is_allowed && !self.forbidden.contains(&account) {
            return Ok(());
        }
        Err(Fault::Refused(format!(
            "the credentials belong to the account {account:?}, which the backend does not allow"
        )))
    }
}
