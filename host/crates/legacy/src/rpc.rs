//! The methods of the provider service, with their messages and their names in both protocols.

use std::marker::PhantomData;

use http::uri::PathAndQuery;

use crate::proto::*;

/// The major version of the plugin protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    V5,
    V6,
}

pub(crate) struct Method<Request, Response> {
    pub(crate) name: &'static str,
    v5: &'static str,
    v6: &'static str,
    messages: PhantomData<fn(Request) -> Response>,
}

impl<Request, Response> Method<Request, Response> {
    pub(crate) fn path(&self, protocol: Protocol) -> PathAndQuery {
        PathAndQuery::from_static(match protocol {
            Protocol::V5 => self.v5,
            Protocol::V6 => self.v6,
        })
    }
}

macro_rules! method {
    ($name:literal) => {
        method!($name, v5 = $name)
    };
    ($name:literal, v5 = $v5:literal) => {
        Method {
            name: $name,
            v5: concat!("/tfplugin5.Provider/", $v5),
            v6: concat!("/tfplugin6.Provider/", $name),
            messages: PhantomData,
        }
    };
}

pub(crate) const SCHEMA: Method<(), SchemaResponse> =
    method!("GetProviderSchema", v5 = "GetSchema");
/// For a process that must be asked for its schema although pravo already has it. The response is
/// skipped, not decoded.
pub(crate) const SCHEMA_UNREAD: Method<(), ()> = method!("GetProviderSchema", v5 = "GetSchema");
pub(crate) const IDENTITY_SCHEMAS: Method<(), IdentitySchemasResponse> =
    method!("GetResourceIdentitySchemas");
pub(crate) const VALIDATE_PROVIDER: Method<ValidateProviderRequest, ValidateProviderResponse> =
    method!("ValidateProviderConfig", v5 = "PrepareProviderConfig");
pub(crate) const CONFIGURE: Method<ConfigureRequest, Diagnostics> =
    method!("ConfigureProvider", v5 = "Configure");
pub(crate) const STOP: Method<(), StopResponse> = method!("StopProvider", v5 = "Stop");

pub(crate) const VALIDATE_RESOURCE: Method<BodyRequest, Diagnostics> =
    method!("ValidateResourceConfig", v5 = "ValidateResourceTypeConfig");
pub(crate) const UPGRADE: Method<UpgradeRequest, ValueResponse> = method!("UpgradeResourceState");
pub(crate) const UPGRADE_IDENTITY: Method<UpgradeRequest, UpgradeIdentityResponse> =
    method!("UpgradeResourceIdentity");
pub(crate) const READ: Method<ReadRequest, ReadResponse> = method!("ReadResource");
pub(crate) const PLAN: Method<PlanRequest, PlanResponse> = method!("PlanResourceChange");
pub(crate) const APPLY: Method<ApplyRequest, ApplyResponse> = method!("ApplyResourceChange");
pub(crate) const IMPORT: Method<ImportRequest, ImportResponse> = method!("ImportResourceState");
pub(crate) const MOVE: Method<MoveRequest, MoveResponse> = method!("MoveResourceState");
pub(crate) const GENERATE_CONFIG: Method<GenerateConfigRequest, ValueResponse> =
    method!("GenerateResourceConfig");

pub(crate) const VALIDATE_DATA: Method<BodyRequest, Diagnostics> = method!(
    "ValidateDataResourceConfig",
    v5 = "ValidateDataSourceConfig"
);
pub(crate) const READ_DATA: Method<ReadDataRequest, ValueResponse> = method!("ReadDataSource");
pub(crate) const FUNCTIONS: Method<(), FunctionsResponse> = method!("GetFunctions");
pub(crate) const CALL_FUNCTION: Method<FunctionRequest, FunctionResponse> = method!("CallFunction");

pub(crate) const VALIDATE_EPHEMERAL: Method<BodyRequest, Diagnostics> =
    method!("ValidateEphemeralResourceConfig");
pub(crate) const OPEN: Method<BodyRequest, OpenResponse> = method!("OpenEphemeralResource");
pub(crate) const RENEW: Method<EphemeralRequest, RenewResponse> = method!("RenewEphemeralResource");
pub(crate) const CLOSE: Method<EphemeralRequest, Diagnostics> = method!("CloseEphemeralResource");

pub(crate) const VALIDATE_LIST: Method<ValidateListRequest, Diagnostics> =
    method!("ValidateListResourceConfig");
pub(crate) const LIST: Method<ListRequest, ListEvent> = method!("ListResource");

pub(crate) const VALIDATE_ACTION: Method<BodyRequest, Diagnostics> =
    method!("ValidateActionConfig");
pub(crate) const PLAN_ACTION: Method<BodyRequest, PlanActionResponse> = method!("PlanAction");
pub(crate) const INVOKE_ACTION: Method<BodyRequest, ActionEvent> = method!("InvokeAction");

/// The capabilities that pravo announces to providers.
pub(crate) const CAPABILITIES: Option<ClientCapabilities> = Some(ClientCapabilities {
    deferral_allowed: true,
    write_only_attributes_allowed: true,
});

/// The largest message that Terraform's SDKs send, in bytes.
pub(crate) const MAX_MESSAGE: usize = 256 << 20;
