//! Decides from its name what an action of AWS does.
//!
//! AWS's own classifications do not help: IAM's access levels count `sqs:ReceiveMessage` and
//! `sts:GetSessionToken` as reads, and few API models mark their read-only operations.

use std::fmt;

const READING_VERBS: &str = "AdminGet AdminList BatchCheck BatchDescribe BatchGet Check Describe \
                             Estimate Filter Get Head Is List Lookup Query Scan Search Simulate \
                             TransactGet Validate";

/// Actions that look like writes, but only compute their answer.
const WITHOUT_EFFECTS: &[&str] = &["glue:CreateScript"];

/// An action that changes nothing if a parameter of its form is `true`.
pub(super) struct Preview {
    action: &'static str,
    pub(super) parameter: &'static str,
    /// What a denial calls the request without it.
    pub(super) otherwise: &'static str,
}

const PREVIEWS: &[Preview] = &[Preview {
    action: "ec2:AllocateIpamPoolCidr",
    parameter: "PreviewNextCidr",
    otherwise: "ec2:AllocateIpamPoolCidr without PreviewNextCidr=true",
}];

/// Actions that look like reads, but take a task, create something, send a message or run the
/// customer's code.
const WITH_EFFECTS: &[&str] = &[
    "aidevops:ValidateAwsAssociations",
    "appconfig:GetLatestConfiguration",
    "appconfig:ValidateConfiguration",
    "appfabric:BatchGetUserAccessTasks",
    "cognito-identity:GetId",
    "cognito-idp:GetUserAttributeVerificationCode",
    "iot:ConfirmTopicRuleDestination",
    "license-manager:CheckInLicense",
    "social-messaging:GetWhatsAppMessageMedia",
    "states:GetActivityTask",
    "tax:GetTaxRegistrationDocument",
];

/// Actions that answer with keys, a password or a URL that logs in or uploads, besides those that
/// [`Action::issues_credentials`] recognises by their names. Reading a secret that the customer has
/// stored is not among them.
const ISSUING: &[&str] = &[
    "athena:GetSessionEndpoint",
    "auditmanager:GetEvidenceFileUploadUrl",
    "aws-marketplace:GetBuyerDashboard",
    "bedrock-agentcore:GetResourceApiKey",
    "codepipeline:GetJobDetails",
    "codepipeline:GetThirdPartyJobDetails",
    "datazone:GetConnection",
    "datazone:GetIamPortalLoginUrl",
    "elasticmapreduce:GetOnClusterAppUIPresignedURL",
    "elasticmapreduce:GetPersistentAppUIPresignedURL",
    "emr-serverless:GetDashboardForJobRun",
    "emr-serverless:GetResourceDashboard",
    "emr-serverless:GetSessionEndpoint",
    "finspace:GetKxConnectionString",
    "finspace-api:GetExternalDataViewAccessDetails",
    "gamelift:GetComputeAccess",
    "gamelift:GetInstanceAccess",
    "kinesisvideo:GetDASHStreamingSessionURL",
    "kinesisvideo:GetHLSStreamingSessionURL",
    "kinesisvideo:GetIceServerConfig",
    "lightsail:DownloadDefaultKeyPair",
    "lightsail:GetInstanceAccessDetails",
    "lightsail:GetRelationalDatabaseMasterUserPassword",
    "m2:GetSignedBluinsightsUrl",
    "mturk-requester:GetFileUploadURL",
    "pca-connector-scep:GetChallengePassword",
    "quicksight:GetDashboardEmbedUrl",
    "quicksight:GetSessionEmbedUrl",
    "s3:CreateSession",
    "s3:GetDataAccess",
    "security-ir:GetCaseAttachmentUploadUrl",
    "storagegateway:DescribeChapCredentials",
    "wickr:GetOidcInfo",
];

/// Actions whose names suggest credentials, but which hand out none.
const NOT_ISSUING: &[&str] = &[
    "bedrock-agentcore:GetTokenVault",
    "managedblockchain-query:GetTokenBalance",
    "waf:GetChangeToken",
    "waf:GetChangeTokenStatus",
    "waf-regional:GetChangeToken",
    "waf-regional:GetChangeTokenStatus",
    "workmail:GetPersonalAccessTokenMetadata",
];

/// An action such as `ecr:GetAuthorizationToken`. The service is a signing name.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Action {
    service: String,
    name: String,
}

impl Action {
    pub(super) fn new(service: &str, name: &str) -> Self {
        Self {
            service: service.to_owned(),
            name: name.to_owned(),
        }
    }

    /// Parses `service:Action`.
    pub(super) fn parse(text: &str) -> Option<Self> {
        text.split_once(':')
            .map(|(service, name)| Self::new(service, name))
            .filter(Self::is_well_formed)
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn is_well_formed(&self) -> bool {
        super::aws::is_name(&self.service)
            && (1..=128).contains(&self.name.len())
            && self.name.bytes().all(|byte| byte.is_ascii_alphanumeric())
    }

    /// Whether both are the same action. Like IAM, this ignores case.
    pub(super) fn is(&self, other: &Self) -> bool {
        self.service.eq_ignore_ascii_case(&other.service)
            && self.name.eq_ignore_ascii_case(&other.name)
    }

    /// Whether the action's name starts with a whole word such as `Get` or `List`.
    pub(super) fn has_reading_verb(&self) -> bool {
        let ends_word = |rest: &str| !rest.starts_with(|next: char| next.is_ascii_lowercase());
        READING_VERBS
            .split(' ')
            .any(|verb| self.name.strip_prefix(verb).is_some_and(ends_word))
    }

    /// Whether the action is known to change nothing, although its name looks like a write.
    pub(super) fn only_computes(&self) -> bool {
        self.is_in(WITHOUT_EFFECTS)
    }

    /// The parameter with which the action changes nothing, if it has one.
    pub(super) fn preview(&self) -> Option<&'static Preview> {
        PREVIEWS
            .iter()
            .find(|preview| self.is_in(&[preview.action]))
    }

    /// Whether the action is known to change something, although its name looks like a read.
    pub(super) fn has_effects(&self) -> bool {
        self.is_in(WITH_EFFECTS)
    }

    /// Whether AWS answers the action with credentials, judging by its name and by the lists of
    /// exceptions. The rule for names also covers actions that are newer than the lists.
    pub(super) fn issues_credentials(&self) -> bool {
        let name = self.name.to_ascii_lowercase();
        let has = |verb: &str, nouns: [&str; 2]| {
            name.starts_with(verb) && nouns.iter().any(|noun| name.contains(noun))
        };
        (has("get", ["token", "credentials"])
            || has("assume", ["role", "root"])
            || self.is_in(ISSUING))
            && !self.is_in(NOT_ISSUING)
    }

    fn is_in(&self, list: &[&str]) -> bool {
        list.iter().any(|entry| {
            entry.len() == self.service.len() + 1 + self.name.len()
                && entry.eq_ignore_ascii_case(&self.to_string())
        })
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.service, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::super::aws_apis::AwsApi;
    use super::*;

    #[test]
    fn the_lists_use_signing_names() {
        for entry in [WITHOUT_EFFECTS, WITH_EFFECTS, ISSUING, NOT_ISSUING].concat() {
            let action = Action::parse(entry).unwrap();
            assert!(
                AwsApi::signed_as(&action.service).any(|api| api.name() == action.service),
                "{entry}"
            );
        }
    }
}
