//! The bounds of map tiles, and shapes in a tile's own coordinates.

use super::areas;
use super::{edit, overlay, simplify, validity};
use crate::errors::failed;
use crate::model::{Body, Coord, Kind, Shape};
use crate::rect::Rect;
use types::SqlResult;

/// Rounding to the grid can make edges cross, and their new crossings are rounded again.
const ROUNDS_MAX: usize = 8;

/// Tiles are counted from the top left of the world's box. The margin is a share of a tile.
pub(crate) fn envelope(world: Rect, zoom: i32, [x, y]: [i32; 2], margin: f64) -> SqlResult<Rect> {
    if world.width() <= 0.0 || world.height() <= 0.0 {
        return Err(failed("the bounds of the tiles have no area"));
    } else if !(0..32).contains(&zoom) {
        return Err(failed(format!("zoom level {zoom} is not between 0 and 31")));
    } else if margin < -0.5 {
        return Err(failed("the margin must not be less than -50%"));
    }
    let tiles = f64::from(1_u32 << zoom);
    if let Some(own) = [x, y].into_iter().find(|own| !(0.0..tiles).contains(&f64::from(*own))) {
        return Err(failed(format!("there is no tile {own} at this zoom level")));
    }

    let (x, y, width, height) =
        (f64::from(x), f64::from(y), world.width() / tiles, world.height() / tiles);
    let (west, east) = match 1.0 + margin * 2.0 > tiles {
        true => (world.low.x, world.high.x),
        false => (world.low.x + width * (x - margin), world.low.x + width * (x + 1.0 + margin)),
    };
    let south = (world.high.y - height * (y + 1.0 + margin)).max(world.low.y);
    let north = (world.high.y - height * (y - margin)).min(world.high.y);
    Ok(Rect { low: Coord::new(west, south), high: Coord::new(east, north) })
}

fn on_grid(shape: Shape) -> SqlResult<Shape> {
    let body =
        simplify::snap_to_grid(shape.body, shape.frame, Coord::default(), Coord::new(1.0, 1.0))?;
    Ok(shape.frame.with(simplify::simplify(&body, 0.0, false)?))
}

fn valid_polygons(mut shape: Shape) -> SqlResult<Shape> {
    for _ in 0..ROUNDS_MAX {
        if validity::flaw(&shape.body)?.is_none() {
            break;
        }
        let polygons = areas::united(&shape.body.polygons())?;
        shape.body =
            Body::Many(Kind::MultiPolygon, polygons.into_iter().map(Body::Polygon).collect());
        shape = on_grid(shape)?;
    }
    Ok(shape)
}

/// `ST_AsMVTGeom`. `buffer` is `None` if nothing is to be clipped. `None` if nothing is left of the shape.
pub(crate) fn in_tile(
    shape: &Shape,
    tile: Rect,
    extent: i32,
    buffer: Option<i32>,
) -> SqlResult<Option<Shape>> {
    if tile.width() <= 0.0 || tile.height() <= 0.0 || extent <= 0 {
        return Err(failed("the bounds and the extent of a tile must be greater than 0"));
    }
    let Some(rect) = shape.body.rect() else { return Ok(None) };
    let (kind, extent) = (Kind::of_dimension(shape.body.dimension()), f64::from(extent));
    let (x, y) = (extent / tile.width(), -extent / tile.height());
    if kind != Kind::Point && rect.width() * x < 0.5 && rect.height() * -y < 0.5 {
        return Ok(None);
    }

    let own = shape.frame.flat().with(edit::extract(&shape.body, kind));
    let own = edit::affine(
        own,
        [x, 0.0, 0.0, 0.0, y, 0.0, 0.0, 0.0, 0.0],
        [-tile.low.x * x, -tile.high.y * y, 0.0],
    );
    let mut own = on_grid(own)?;
    if let Some(buffer) = buffer.map(f64::from) {
        let window = Rect {
            low: Coord::new(-buffer, -buffer),
            high: Coord::new(extent + buffer, extent + buffer),
        };
        own.body = edit::extract(&overlay::clip(&own, &window)?.body, kind);
        own = on_grid(own)?;
    }

    // With Y pointing down, such a shell appears clockwise, as the specification wants.
    if kind == Kind::Polygon {
        own = valid_polygons(own)?;
        edit::orient(&mut own.body, false);
    }
    own.body = edit::homogenized(&own.body);
    Ok(Some(own).filter(|own| !own.body.is_empty()))
}
