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

    // Halves are taken for as long as the box stays clear of the cut, on both axes.
    let (mut ranges, ends) = (WORLD, rect.extent());
    let mut narrows = |axis: usize| {
        let middle = (ranges[axis].0 + ranges[axis].1) / 2.0;
        halve(&mut ranges[axis], |_| ends[axis].0 > middle) || ends[axis].1 < middle
    };
    let letters = match letters {
        1.. => letters as usize,
        _ if rect.low.meets(rect.high) => POINT_LETTERS,
        _ => (0..5 * POINT_LETTERS / 2).take_while(|_| narrows(0) && narrows(1)).count() * 2 / 5,
    };
    Ok(of_point(rect.low.towards(rect.high, 0.5), letters))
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
