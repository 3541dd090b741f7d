"""Runs rustdoc on code before and after a change, and checks the verdict."""

import json
import subprocess
import unittest
from pathlib import Path

from check import problems
from listing import listings

BREAKS = [
    ("pub fn f() {}", ""),
    ("pub fn f() {}", "#[doc(hidden)] pub fn f() {}"),
    ("pub fn f(_: u8) {}", "pub fn f(_: u16) {}"),
    ("pub fn f() -> Option<u8> { None }", "pub fn f() -> Option<i8> { None }"),
    ("pub fn f<T>(_: T) {}", "pub fn f<T>(_: T) where T: Copy {}"),
    ("pub const fn f() {}", "pub fn f() {}"),
    ("pub fn f() {}", "pub unsafe fn f() {}"),
    ("pub const C: u8 = 0;", "pub static C: u8 = 0;"),
    ("pub type A = u8;", "pub type A = i8;"),
    ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, pub b: u8 }"),
    ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, b: u8 }"),
    ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, #[doc(hidden)] pub b: u8 }"),
    ("pub struct S { pub a: u8 }", "#[non_exhaustive] pub struct S { pub a: u8 }"),
    ("pub struct S;", "pub struct S {}"),
    ("pub struct S(pub u8, u8);", "pub struct S(u8, pub u8);"),
    ("pub struct S(u8);", "pub struct S(std::rc::Rc<u8>);"),
    ("#[derive(Clone)] pub struct S;", "pub struct S;"),
    ("#[repr(C)] pub struct S(pub u8);", "pub struct S(pub u8);"),
    ("pub struct S; impl S { pub fn f(&self) {} }", "pub struct S; impl S { pub fn f(self) {} }"),
    ("pub struct S; impl S { pub fn f() {} }", "pub struct S; impl S { fn f() {} }"),
    ("pub enum E { A }", "pub enum E { A, B }"),
    ("pub enum E { A }", "pub enum E { A, #[doc(hidden)] B }"),
    ("pub enum E { A, B }", "pub enum E { B, A }"),
    ("pub enum E { A = 1 }", "pub enum E { A = 2 }"),
    ("pub enum E { A(u8) }", "pub enum E { A(u8, u8) }"),
    ("pub trait T {}", "pub trait T { #[doc(hidden)] fn f(&self); }"),
    ("pub trait T { fn f(&self) {} }", "pub trait T { fn f(&self); }"),
    ("pub trait T {}", "pub trait T: Send {}"),
    ("pub trait T {}", "pub trait T { fn f<A>(&self) {} }"),
    ("pub trait T {} impl T for u8 {}", "pub trait T {}"),
    ("pub trait T {} impl<A: Copy> T for A {}", "pub trait T {}"),
    ("mod a { pub fn f() {} } pub use a::*;", "mod a {} pub use a::*;"),
    ("pub use std::fs::File;", "pub use std::io::Stdin as File;"),
]

ADDITIONS = [
    ("", "pub fn f() {}"),
    ("pub struct S;", "pub struct S; impl S { pub fn f() {} }"),
    ("pub struct S { a: u8 }", "pub struct S { a: u8, pub b: u8 }"),
    ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    ("pub trait T {}", "pub trait T { fn f(&self) {} }"),
]

HARMLESS = [
    ("pub fn f(a: u8) {}", "#[deprecated] pub fn f(b: u8) {}"),
    ("", "#[doc(hidden)] pub mod a { pub fn f() {} } pub(crate) fn g() {}"),
    ("#[doc(hidden)] pub fn f() {}", ""),
    ("pub struct S; pub fn f(_: S) {}", "mod a { pub struct S; } pub use a::S; pub fn f(_: S) {}"),
    ("pub struct S(u8);", "#[derive(Clone)] pub struct S { a: u8, b: u8 }"),
    ("pub struct S; trait T {} impl T for S {}", "pub struct S;"),
    ("pub struct S; struct P; impl From<P> for S { fn from(_: P) -> S { S } }", "pub struct S;"),
    ("pub trait T {}", "pub trait T { #[doc(hidden)] fn f(&self) {} }"),
]


def listing(crate: str, modules: list[str]) -> set[str]:
    source = "\n".join(f"pub mod m{number} {{ {code} }}" for number, code in enumerate(modules))
    rustdoc = str(Path(__file__).with_name("rustdoc"))
    command = [rustdoc, "-", "--edition=2024", "--crate-type=lib", f"--crate-name={crate}", "-o-"]
    return listings([json.loads(subprocess.check_output(command, input=source.encode()))])[crate]


def refused(crate: str, changes: list[tuple[str, str]]) -> list[tuple[str, str]]:
    before = listing(crate, [old for old, _ in changes])
    after = listing(crate, [new for _, new in changes])
    report = "\n".join(problems(before, after))
    return [change for number, change in enumerate(changes) if f"::m{number}::" in report]


class Verdicts(unittest.TestCase):
    maxDiff = None

    def test_breaks_are_refused_even_in_the_sdk(self) -> None:
        self.assertEqual(refused("pravo_sdk", BREAKS), BREAKS)

    def test_only_the_sdk_and_the_library_may_grow(self) -> None:
        self.assertEqual(refused("pravo_sdk", ADDITIONS), [])
        self.assertEqual(refused("pravo_workspace", ADDITIONS), [])
        self.assertEqual(refused("pravo_cue", ADDITIONS), ADDITIONS)

    def test_internal_changes_are_accepted(self) -> None:
        self.assertEqual(refused("pravo_engine", HARMLESS), [])
