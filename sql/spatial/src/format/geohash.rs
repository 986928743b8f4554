//! Geohashes: each letter halves a box of longitude and latitude five times.

use crate::errors::{failed, too_large};
use crate::model::Coord;
use crate::rect::Rect;
use types::SqlResult;

const LETTERS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
/// More letters tell nothing of a double.
const POINT_LETTERS: usize = 20;
const LETTERS_MAX: i32 = 1000;
const WORLD: [(f64, f64); 2] = [(-180.0, 180.0), (-90.0, 90.0)];

fn halve(range: &mut (f64, f64), is_upper: impl FnOnce(f64) -> bool) -> bool {
    let middle = (range.0 + range.1) / 2.0;
    let is_upper = is_upper(middle);
    *(if is_upper { &mut range.0 } else { &mut range.1 }) = middle;
    is_upper
}

fn of_point(at: Coord, letters: usize) -> String {
    let mut ranges = WORLD;
    let mut bit =
        |place: usize| halve(&mut ranges[place % 2], |middle| [at.x, at.y][place % 2] >= middle);
    let letter =
        |letter| (0..5).fold(0, |bits, own| bits << 1 | usize::from(bit(letter * 5 + own)));
    (0..letters).map(letter).map(|bits| char::from(LETTERS[bits])).collect()
}

/// Without a number of letters, as many as keep the whole box in the cell.
pub(crate) fn write(rect: Rect, letters: i32) -> SqlResult<String> {
    if rect.magnitude() > 180.0 || rect.low.y < -90.0 || rect.high.y > 90.0 {
        return Err(failed("a geohash needs coordinates in degrees"));
    }
    if letters > LETTERS_MAX {
        return Err(too_large(format!("a geohash has at most {LETTERS_MAX} letters")));
    }

    let [low, high] = [rect.low, rect.high].map(|corner| of_point(corner, POINT_LETTERS));
    let shared = low.bytes().zip(high.bytes()).take_while(|(a, b)| a == b).count();
    Ok(of_point(
        rect.low.towards(rect.high, 0.5),
        if letters > 0 { letters as usize } else { shared },
    ))
}

/// A negative number of letters means all.
pub(crate) fn read(hash: &str, letters: i32) -> SqlResult<Rect> {
    let mut ranges = WORLD;
    for (at, letter) in hash.bytes().take(letters.try_into().unwrap_or(usize::MAX)).enumerate() {
        let bits = LETTERS.iter().position(|own| *own == letter.to_ascii_lowercase());
        let bits = bits.ok_or_else(|| failed("invalid character in a geohash"))?;
        for own in 0..5 {
            halve(&mut ranges[(at * 5 + own) % 2], |_| bits >> (4 - own) & 1 == 1);
        }
    }
    let [x, y] = ranges;
    Ok(Rect { low: Coord::new(x.0, y.0), high: Coord::new(x.1, y.1) })
}
