//! The protocol, message by message.

mod defects;
mod reference;
mod roundtrip;
mod support;
