//! Logs in to AWS with the bucket's network settings.

use async_trait::async_trait;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use object_store::aws::AwsCredential;
use pravo_net::aws::{Access, AwsLogin, Failure, Issued as IssuedKeys, Message};
use pravo_net::command::SecretCommand;
use pravo_net::login::{Issued, Login, LoginClient, LoginError, LoginFailure};

use crate::system::MAX_SECRET;

pub(super) struct BucketLogin {
    pub(super) login: AwsLogin,
    pub(super) client: LoginClient,
}

#[async_trait]
impl Login for BucketLogin {
    type Credential = AwsCredential;

    async fn fetch(&self) -> Result<Issued<AwsCredential>, LoginFailure> {
        let IssuedKeys { keys, expiry } =
            self.login
                .fetch(self)
                .await
                .map_err(|failure| match failure {
                    Failure::Step { what, cause, help } => cause.explain(what, help),
                    Failure::Instance(cause) => cause.no_credentials(Failure::LOG_IN),
                    Failure::Unusable { reason, help } => LoginFailure::permanent(reason, help),
                })?;
        Ok(Issued::until(
            AwsCredential {
                key_id: keys.access_key_id,
                secret_key: keys.secret_access_key,
                token: keys.session_token,
            },
            expiry,
        ))
    }
}

impl Access for BucketLogin {
    fn send(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>> {
        self.client.send(request).boxed()
    }

    fn send_to_metadata(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>> {
        async { LoginClient::for_metadata()?.send(request).await }.boxed()
    }

    fn run<'a>(
        &'a self,
        program: &'a str,
        arguments: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<u8>, LoginError>> {
        let command = SecretCommand::new(program, &self.login.config.environment).args(arguments);
        async {
            Ok(std::mem::take(
                &mut *command
                    .output(MAX_SECRET)
                    .await
                    .map_err(|error| LoginError::of_program(&error))?,
            ))
        }
        .boxed()
    }
}
