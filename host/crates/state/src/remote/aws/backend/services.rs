//! What the `s3` backend asks of other services: the lock and the digest in DynamoDB, and the
//! account from STS.

use http::Request;
use object_store::aws::{AmazonS3, AwsAuthorizer};
use pravo_model::capability::AwsScope;
use pravo_net::aws::Config;
use pravo_net::login::{LoginClient, LoginError, LoginFailure};
use serde_json::{Value as Json, json};

use crate::remote::StoreFault;
use crate::remote::backend::{BackendSettings, LockClaim};

/// An AWS service that takes signed POST requests.
struct Service {
    name: &'static str,
    url: String,
    region: String,
    client: LoginClient,
}

impl Service {
    fn new(name: &'static str, config: &Config, client: &LoginClient) -> Result<Self, String> {
        let region = config.region_of(name);
        let [domain, _] = AwsScope::domains(region);
        let fips = if config.flag("use_fips_endpoint") {
            "-fips"
        } else {
            ""
        };
        Ok(Self {
            name,
            url: config
                .endpoint(name)?
                .unwrap_or_else(|| format!("https://{name}{fips}.{region}.{domain}")),
            region: region.to_owned(),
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
    ) -> Result<Vec<u8>, StoreFault> {
        let mut request = headers
            .iter()
            .fold(
                Request::post(format!("{}/", self.url)),
                |request, (name, value)| request.header(*name, *value),
            )
            .body(body.clone().into())
            .map_err(|error| StoreFault::Refused(error.to_string()))?;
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

    async fn call(
        &self,
        bucket: &AmazonS3,
        action: &str,
        mut query: Json,
    ) -> Result<Json, StoreFault> {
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
            .map_err(|_| StoreFault::Refused("the server did not respond like DynamoDB".to_owned()))
    }

    pub(super) async fn read(&self, bucket: &AmazonS3) -> Result<Option<Vec<u8>>, StoreFault> {
        let query = json!({"Key": {"LockID": {"S": self.id}}, "ConsistentRead": true});
        let answer = self.call(bucket, "GetItem", query).await?;
        Ok(answer.get("Item").map(|item| {
            item.pointer("/Info/S")
                .and_then(Json::as_str)
                .unwrap_or_default()
                .into()
        }))
    }

    /// Takes the lock. If somebody else holds it, returns the description of their lock instead.
    ///
    /// `None` means that this run now holds the lock. A lock that was taken for the same state of
    /// pravo may be replaced. A failed condition is not told apart from other errors, so the item
    /// is read after each failed write.
    pub(super) async fn take(
        &self,
        bucket: &AmazonS3,
        claim: &LockClaim,
    ) -> Result<Option<Vec<u8>>, StoreFault> {
        let Err(fault) = self.put(bucket, claim, claim.description.as_bytes()).await else {
            return Ok(None);
        };

        // The write may have failed because of a lock that this run may replace.
        let held = self.read(bucket).await?.ok_or(fault);
        let earlier = match held {
            Ok(other) if !claim.may_replace(&other) => return Ok(Some(other)),
            Ok(earlier) => earlier,
            Err(fault) if fault.is_transient() => return Err(fault),
            // Its holder may have released it in the meantime.
            Err(_) => claim.description.clone().into_bytes(),
        };

        let Err(fault) = self.put(bucket, claim, &earlier).await else {
            return Ok(None);
        };
        match self.read(bucket).await? {
            Some(winner) if !claim.may_replace(&winner) => Ok(Some(winner)),
            _ => Err(fault),
        }
    }

    /// Writes the lock. Fails if there is a lock whose description is not `earlier`.
    async fn put(
        &self,
        bucket: &AmazonS3,
        claim: &LockClaim,
        earlier: &[u8],
    ) -> Result<(), StoreFault> {
        let query = json!({
            "Item": {"LockID": {"S": self.id}, "Info": {"S": claim.description}},
            "ConditionExpression": "attribute_not_exists(LockID) OR Info = :earlier",
            "ExpressionAttributeValues": {":earlier": {"S": String::from_utf8_lossy(earlier)}},
        });
        self.call(bucket, "PutItem", query).await.map(drop)
    }

    /// Deletes the lock if it is still that of `claim`. A failed request is an error only if that
    /// lock is still there, since it may have been released or replaced already.
    pub(super) async fn release(
        &self,
        bucket: &AmazonS3,
        claim: &LockClaim,
    ) -> Result<(), StoreFault> {
        let query = json!({
            "Key": {"LockID": {"S": self.id}},
            "ConditionExpression": "Info = :own",
            "ExpressionAttributeValues": {":own": {"S": claim.description}},
        });
        let Err(fault) = self.call(bucket, "DeleteItem", query).await else {
            return Ok(());
        };
        match self.read(bucket).await? {
            Some(held) if held == claim.description.as_bytes() => Err(fault),
            _ => Ok(()),
        }
    }

    fn digest_id(&self) -> String {
        format!("{}-md5", self.id)
    }

    /// Where the digest is, for messages.
    pub(super) fn digest_place(&self) -> String {
        format!(
            "the item {:?} of the DynamoDB table {:?}",
            self.digest_id(),
            self.table
        )
    }

    /// The MD5 digest of the state that was written last. As in Terraform, a malformed one counts
    /// as none.
    pub(super) async fn digest(&self, bucket: &AmazonS3) -> Result<Option<String>, StoreFault> {
        let query = json!({"Key": {"LockID": {"S": self.digest_id()}}, "ConsistentRead": true});
        let answer = self.call(bucket, "GetItem", query).await?;
        Ok(answer
            .pointer("/Item/Digest/S")
            .and_then(Json::as_str)
            .filter(|digest| digest.len() == 32 && digest.chars().all(|c| c.is_ascii_hexdigit()))
            .map(str::to_ascii_lowercase))
    }

    pub(super) async fn set_digest(
        &self,
        bucket: &AmazonS3,
        digest: &str,
    ) -> Result<(), StoreFault> {
        let query = json!({"Item": {"LockID": {"S": self.digest_id()}, "Digest": {"S": digest}}});
        self.call(bucket, "PutItem", query).await.map(drop)
    }

    pub(super) async fn delete_digest(&self, bucket: &AmazonS3) -> Result<(), StoreFault> {
        let query = json!({"Key": {"LockID": {"S": self.digest_id()}}});
        self.call(bucket, "DeleteItem", query).await.map(drop)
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
        settings: &mut BackendSettings,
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

    /// Asks STS for the account of the credentials, and fails unless the settings allow it.
    pub(super) async fn check(&self, bucket: &AmazonS3) -> Result<(), StoreFault> {
        let headers = [("Content-Type", "application/x-www-form-urlencoded")];
        let query = "Action=GetCallerIdentity&Version=2011-06-15".to_owned();
        let answer = self.service.post(bucket, &headers, query, |failure| {
            failure.explain("cannot find out the account", "Check endpoints.sts.")
        });
        let account = String::from_utf8_lossy(&answer.await?)
            .split_once("<Account>")
            .and_then(|(_, rest)| Some(rest.split_once("</Account>")?.0.to_owned()))
            .ok_or_else(|| StoreFault::Refused("the server did not respond like STS".to_owned()))?;
        let is_allowed = self.allowed.is_empty() || self.allowed.contains(&account);
        if is_allowed && !self.forbidden.contains(&account) {
            return Ok(());
        }
        Err(StoreFault::Refused(format!(
            "the credentials belong to the account {account:?}, which the backend does not allow"
        )))
    }
}
