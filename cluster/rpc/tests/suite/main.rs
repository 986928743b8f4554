//! The internal protocol over real sockets.

mod bytes;
mod calls;
mod policy;
mod support;
