//! Every public item of the host's crates in 0.1.0, by its path. This file stops compiling when one
//! is moved or hidden.

#![expect(unused_imports, reason = "resolving them is the check")]

#[tokio::test]
async fn a_command_runs_as_a_library_call() {
    use clap::Parser as _;

    let root = tempfile::tempdir().unwrap();
    let file = root.path().join("a.cue");
    std::fs::write(&file, "a:   1").unwrap();
    let terminal = pravo::terminal::Terminal::new(true).into();
    let context = pravo::workspace::Context {
        terminal,
        directory: root.path().into(),
        interrupt: pravo_engine::Interrupt::new(),
    };
    let line = pravo::args::Cli::parse_from(["pravo", "fmt", file.to_str().unwrap()]);
    pravo::commands::run(&context, line.command).await.unwrap();
    assert_eq!(std::fs::read_to_string(file).unwrap(), "a: 1\n");
}

mod host {
    use pravo::args::{Cli, Command, Evaluation, Global, rewrite};
    use pravo::commands::run;
    use pravo::cue::arguments::{Inputs, Named, Source, is_left_out};
    use pravo::cue::{Data, Evaluated, Loaded, MAXIMUM_BYTES, Placing, standard_input, told};
    use pravo::elsewhere::advice;
    use pravo::exit::{Done, Failure, INTERRUPTED, Outcome, code};
    use pravo::logging::begin;
    use pravo::main;
    use pravo::observer::{JsonObserver, LineObserver, QuietObserver};
    use pravo::providers::{
        HostProviders, import_failure, left, registry_failure, requirements, wasm_host,
    };
    use pravo::records::Schemas;
    use pravo::render::diff::{Body, write_body, write_plain, write_value};
    use pravo::render::document::{
        FORMAT_VERSION, Phase, applied_json, attributes, drift_document, event_json, head,
        own_first, plan_document, record_json, state_document, write_diagnostics,
    };
    use pravo::render::json::{SENSITIVE, path_to_json, redacted, unknown_paths, value_to_json};
    use pravo::render::marks::Marks;
    use pravo::render::paint::{Color, Paint};
    use pravo::render::plan::{
        View, graph_line, no_changes_line, plan_line, plan_text, write_change, write_drift,
    };
    use pravo::render::run::{RunLine, run_line, seconds};
    use pravo::render::sensitive::marked;
    use pravo::render::text::{MAX_DEPTH, UNKNOWN, label, plain_line, quote, scalar};
    use pravo::render::time::utc;
    use pravo::render::value::{members_text, value_text};
    use pravo::render::why::why_text;
    use pravo::terminal::Terminal;
    use pravo::tfstate::objects;
    use pravo::workspace::{Context, Workspace, options};
}

mod cue {
    use pravo_cue::builtin::{Code, Demand, Failure, Function, Host, Openness, Package, Parameter};
    use pravo_cue::data::{DecodeError, Format, MAXIMUM_DEPTH, decode, expressions};
    use pravo_cue::export::cue::{Options, evaluated, literal};
    use pravo_cue::export::json::{NotConcrete, compact, pretty, pretty_node};
    use pravo_cue::export::toml::document;
    use pravo_cue::export::tree::{
        Class, Code as _, Constraint, Content, Field, Openness as _, Pattern, Problem, Tree,
    };
    use pravo_cue::export::values::{MAXIMUM_FOUND, Unfinished, Unfit, concrete, unfinished};
    use pravo_cue::export::yaml::document as _;
    use pravo_cue::export::{definition, definition_at, definition_of, tree_of};
    use pravo_cue::packages::{package, paths};
    use pravo_cue::program::{
        Code as _, Core, DEFAULT, Declared, Element, Expr, ExprId, FieldDeclaration, Imported,
        LoadedPackage, Loader, LoweredClause, LoweredComprehension, LoweredLet, Main, Operands,
        Operator, Presence, Program, Slot, StructLiteral, build, build_main, without_asked,
    };
    use pravo_cue::session::{
        Answer, AskSet, Choice, Code as _, FieldArc, FieldClass, INTEGER_BITS, LimitExceeded,
        Limits, Marks, NodeSet, OpenComprehension, Origin, Outcome, Question, Session, Shape,
        Stats, Trace, Turn, Want, quote,
    };
    use pravo_cue::syntax::ast::{
        Attribute, Bad, Clause, Comment, CommentGroup, Comments, Comprehension, Constraint as _,
        Declaration, Ellipsis, Embedding, Fallback, FallbackKeyword, Field as _, File, For, If,
        Import, ImportSpec, Label as _, LabelAlias, Let, Package as _, Place, PostfixAlias, Space,
        Try, TryBinding,
    };
    use pravo_cue::syntax::experiments::{
        ExperimentError as _, Experiments as _, LanguageVersion as _,
    };
    use pravo_cue::syntax::format::{
        Format as _, format_expression as _, format_file as _, format_made as _,
    };
    use pravo_cue::syntax::lexer::{Lexer, LexicalError};
    use pravo_cue::syntax::literal::{
        Form, LiteralError, Number as _, Pieces, Text as _, interpolation, is_plain_label, label,
        number, plain_string, quote_label, string,
    };
    use pravo_cue::syntax::token::{Token, TokenKind};
    use pravo_cue::syntax::{
        Around, ExperimentError, Experiments, Format as _, LanguageVersion, MAXIMUM_CHAIN,
        MAXIMUM_DEPTH as _, Options as _, Parsed, ParsedExpression, VisitField, format_expression,
        format_file, format_made, parse_expression, parse_file, read_expression,
    };
    use pravo_cue::{
        Ask, IntegerDivision, Kinds, Label, LabelKind, Map, Node, Number, Set, Text, Value,
        is_identifier,
    };
}

mod diag {
    use pravo_diag::{
        Diagnostic, FileId, Label, Position, Severity, Source, SourceMap, Span, Style, reason,
        render, render_all, to_json,
    };
}

mod engine {
    use pravo_engine::{
        Adoption, Applied, ApplyRequest, Conversations, DriftReport, DriftRequest, EvaluateRequest,
        Failure, Foreign, Interrupt, Known, Observer, Operation, Plan, PlanFileError, PlanOptions,
        PlanRequest, Refresh, RunEvent, Silent, Violation, Wanted, adopt, apply, drift, evaluate,
        plan, state_diagnostic,
    };
}

mod model {
    use pravo_model::address::{Address as _, AddressError as _, Segment as _};
    use pravo_model::capability::{
        Access, Allow, Capabilities, Capability, CapabilityError, FileGrant, GrantPath, Grants,
        Host, Needs, Variable,
    };
    use pravo_model::codec::{CodecError, Limits, MAX_DEPTH, normalized};
    use pravo_model::dependencies::{
        Dependencies as _, FEW, Junction as _, JunctionId as _, Parts,
    };
    use pravo_model::json::{
        decode, decode_bytes, decode_type, decode_type_bytes, encode_bytes, encode_type,
    };
    use pravo_model::msgpack::{decode as _, decode_sparse, encode};
    use pravo_model::number::{Number as _, NumberError};
    use pravo_model::path::{Path as _, PathStep as _};
    use pravo_model::plan::{
        Action, Drift, GraphCounts, PlanDocument, Reason, ResourceChange, Summary,
    };
    use pravo_model::policy::Policy;
    use pravo_model::provider::{
        ApplyRequest, Called, CurrentObject, FailureKind, OpenedEphemeral, PlanRequest,
        PlannedObject, Progress, Provider, ProviderBinding, ProviderDiagnostic, ProviderFailure,
        Providers, Reply, StoredObject, Subject,
    };
    use pravo_model::refresh::{RefreshAge as _, RefreshAgeError};
    use pravo_model::schema::{
        Attribute, AttributeKind, Block, FunctionSchema, NestedBlock, Nesting, Parameter,
        ProviderSchema, ResourceSchema, SCHEMA_FORMAT,
    };
    use pravo_model::specification::{
        Answer, Body, CallPlace, Demand, Event, Group, IgnoreChanges, Input, Instance, InstanceId,
        Kind, Meta, Move, Output, Progress as _, Question, QuestionId, QuestionKind, Settings,
        Specification, VersionWish,
    };
    use pravo_model::state::{
        Change, Deposed, Fingerprint, Head, HistoryEntry, InstanceRecord, Intent, IntentAction,
        Object, Record, StateError, StateErrorKind, StateLock, StateStore, StateView, StateWriter,
        Status, Timestamp, TransactionId, TransactionRecord,
    };
    use pravo_model::text::turns_direction;
    use pravo_model::types::Type as _;
    use pravo_model::value::{Entries as _, Members, Name as _, Value as _};
    use pravo_model::{
        Address, AddressError, Dependencies, Entries, Junction, JunctionId, Name, Number, Path,
        PathStep, RefreshAge, Segment, Type, Value,
    };
}

mod registry {
    use pravo_registry::bundled::{Bundled, all, get};
    use pravo_registry::cache::{Cache as _, DIRECTORY};
    use pravo_registry::component::{Component as _, MIRRORED};
    use pravo_registry::constraint::Constraint as _;
    use pravo_registry::lock::{FILE, Lock as _, Locked as _};
    use pravo_registry::manifest::{
        MAX_COMPONENT, Manifest as _, ManifestError as _, SECTION, WORLDS,
    };
    use pravo_registry::package::{ContentHash as _, NameError, Package as _, Source as _};
    use pravo_registry::resolve::{
        Loaded as _, Options as _, Requirement as _, Resolved as _, load as _, resolve as _,
        store as _,
    };
    use pravo_registry::{
        About, Cache, Component, Constraint, ContentHash, Error, Loaded, Lock, Locked, Manifest,
        ManifestError, Options, Package, Pinned, Requirement, Resolved, Source, UserConfiguration,
        load, publish, resolve, store,
    };
}

mod specification {
    use pravo_specification::load::{Encoding, Module, Package, Reader, Tags};
    use pravo_specification::package::{
        META, POLICY, SETTINGS, Selection, builtin, package_name, provider_package,
    };
    use pravo_specification::policy::load;
    use pravo_specification::{Options, ProviderRequirement, Rejected, Root, Schemas, Written};
}

mod state {
    use pravo_state::RedbStore;
}

mod wasm {
    use pravo_wasm::{
        Exceeded, HostOptions, Inspection, Limit, LimitError, Limits, LoadError, LoadedComponent,
        Manifest, WORLD, WasmHost, default_cache_directory, inspect,
    };
}
