//! A plan is exactly what the CUE code says, wherever its values come from.

mod commands;
mod engine;
mod generator;
mod maps;
mod mutation;
mod project;
mod scripted;
mod seeds;
mod timing;
mod unknown_order;
