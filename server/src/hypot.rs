//! The libraries of geometry call `hypot`. That of glibc would make the binary need its version 2.35 (docs/install.md).

/// Within two units of the last place.
#[expect(unsafe_code, reason = "it takes the place of a function of the C library")]
#[unsafe(no_mangle)]
extern "C" fn hypot(x: f64, y: f64) -> f64 {
    if x.is_infinite() || y.is_infinite() {
        return f64::INFINITY;
    }

    // A power of two keeps the squares in range, and changes no digit.
    let scale = match x.abs().max(y.abs()) {
        1e150.. => 2_f64.powi(-600),
        ..1e-150 => 2_f64.powi(600),
        _ => 1.0,
    };
    let (x, y) = (x * scale, y * scale);
    (x * x + y * y).sqrt() / scale
}
