//! The binary. It alone knows the commit and imports `spatial`; all other code is in the library of `server/daemon`.

mod hypot;

fn main() -> std::process::ExitCode {
    spatial::install();
    sharddb::main(concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("BUILD_COMMIT"), ")"))
}
