//! The binary. It alone knows the commit; all its code is in the library of `server/daemon`.

fn main() -> std::process::ExitCode {
    sharddb::main(concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("BUILD_COMMIT"), ")"))
}
