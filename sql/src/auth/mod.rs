//! Passwords: how they are stored, and how a client proves that it knows one.

pub mod md5;
pub mod scram;
