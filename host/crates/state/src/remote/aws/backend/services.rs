//! What the `s3` backend asks of other services: the lock in DynamoDB, and the account from STS.

use http::Request;
use object_store::aws::{AmazonS3, AwsAuthorizer};
use pravo_model::capability::AwsScope;
use pravo_net::aws::Config;
use pravo_net::login::{LoginClient, LoginError, LoginFailure};
use serde_json::{Value as Json, json};

use crate::remote::Fault;
use crate::remote::backend::Settings;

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
        explain: fn(LoginError) -> LoginFailure,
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
    query: Json,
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
            query: json!({"TableName": table, "Key": {"LockID": {"S": id}}, "ConsistentRead": true}),
        })
    }

    pub(super) async fn read(&self, bucket: &AmazonS3) -> Result<Option<Vec<u8>>, Fault> {
        let headers = [
            ("Content-Type", "application/x-amz-json-1.0"),
            ("X-Amz-Target", "DynamoDB_20120810.GetItem"),
        ];
        let answer = self
            .service
            .post(bucket, &headers, self.query.to_string(), |failure| {
                failure.explain(
                    "cannot read dynamodb_table",
                    "The credentials need dynamodb:GetItem.",
                )
            });
        let answer: Json = serde_json::from_slice(&answer.await?)
            .map_err(|_| Fault::Refused("the server did not respond like DynamoDB".to_owned()))?;
        Ok(answer.get("Item").map(|item| {
            item.pointer("/Info/S")
                .and_then(Json::as_str)
                .unwrap_or_default()
                .into()
        }))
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
